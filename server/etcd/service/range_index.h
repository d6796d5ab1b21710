// RangeIndex maps key ranges to values, and finds the ranges that contain a key.
//
// It is an interval tree: a treap ordered by range start, in which each node records the greatest range end in its
// subtree. The treap's priorities are pseudo-random but deterministic. A lookup takes O(log(ranges) + matches).
#ifndef LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_INDEX_H_
#define LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_INDEX_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kvsm/engine.h"

namespace lockstep::server {

template <typename T>
class RangeIndex {
 public:
  // Returns the value of a range, and inserts the range if it is new. Requires: `end` is not empty, and is encoded like
  // a request's range_end.
  T& At(const std::string& begin, const std::string& end) {
    if (Node* const node = Find(begin, end)) return node->value;
    auto node = std::make_unique<Node>(begin, end, Draw());
    T& value = node->value;
    Insert(root_, std::move(node));
    return value;
  }
  // Returns the value of a range, or null if the range is not in the index.
  T* Get(const std::string& begin, const std::string& end) {
    Node* const node = Find(begin, end);
    return node == nullptr ? nullptr : &node->value;
  }
  // Requires: the range is in the index.
  void Erase(const std::string& begin, const std::string& end) { Erase(root_, begin, end); }

  // Visits the values of the ranges that contain `key`, ordered by range start.
  template <typename Visitor>
  void Visit(std::string_view key, const Visitor& visitor) {
    Visit(root_.get(), key, visitor);
  }

  // Visits all values, ordered by range start.
  template <typename Visitor>
  void VisitAll(const Visitor& visitor) {
    VisitAll(root_.get(), visitor);
  }

 private:
  struct Node {
    Node(const std::string& its_begin, const std::string& its_end, uint64_t its_priority)
        : begin(its_begin), end(its_end), priority(its_priority), furthest(this) {}
    bool has_end() const { return end != std::string_view("\0", 1); }
    bool EndsAfter(std::string_view key) const { return !has_end() || key < end; }

    const std::string begin;
    const std::string end;
    const uint64_t priority;
    const Node* furthest;  // Points to the node in this subtree with the greatest range end.
    std::unique_ptr<Node> left;
    std::unique_ptr<Node> right;
    T value{};
  };
  using Link = std::unique_ptr<Node>;

  static int Order(const std::string& begin, const std::string& end, const Node& node) {
    const int order = begin.compare(node.begin);
    return order != 0 ? order : end.compare(node.end);
  }

  uint64_t Draw() {
    uint64_t bits = ++drawn_ * 0x9e3779b97f4a7c15;
    bits = (bits ^ bits >> 30) * 0xbf58476d1ce4e5b9;
    return bits ^ bits >> 27;
  }

  static void Update(Node& node) {
    node.furthest = &node;
    for (const Link* const link : {&node.left, &node.right}) {
      if (*link == nullptr) continue;
      const Node& other = *(*link)->furthest;
      if (node.furthest->has_end() && other.EndsAfter(node.furthest->end)) node.furthest = &other;
    }
  }

  Node* Find(const std::string& begin, const std::string& end) const {
    Node* node = root_.get();
    while (node != nullptr) {
      const int order = Order(begin, end, *node);
      if (order == 0) return node;
      node = (order < 0 ? node->left : node->right).get();
    }
    return nullptr;
  }

  // Splits `from` into the ranges before `node` (`left`) and those after it (`right`).
  static void Split(Link from, Node& node, Link& left, Link& right) {
    if (from == nullptr) return;
    if (Order(from->begin, from->end, node) < 0) {
      Link rest = std::move(from->right);
      Split(std::move(rest), node, from->right, right);
      Update(*from);
      left = std::move(from);
    } else {
      Link rest = std::move(from->left);
      Split(std::move(rest), node, left, from->left);
      Update(*from);
      right = std::move(from);
    }
  }

  static void Insert(Link& at, Link node) {
    if (at == nullptr || node->priority > at->priority) {
      Link before = std::move(at);
      Split(std::move(before), *node, node->left, node->right);
      at = std::move(node);
    } else {
      Link& below = Order(node->begin, node->end, *at) < 0 ? at->left : at->right;
      Insert(below, std::move(node));
    }
    Update(*at);
  }

  static Link Merge(Link left, Link right) {
    if (left == nullptr) return right;
    if (right == nullptr) return left;
    if (left->priority > right->priority) {
      left->right = Merge(std::move(left->right), std::move(right));
      Update(*left);
      return left;
    }
    right->left = Merge(std::move(left), std::move(right->left));
    Update(*right);
    return right;
  }

  static void Erase(Link& at, const std::string& begin, const std::string& end) {
    const int order = Order(begin, end, *at);
    if (order == 0) {
      const Link erased = std::move(at);
      at = Merge(std::move(erased->left), std::move(erased->right));
      return;
    }
    Erase(order < 0 ? at->left : at->right, begin, end);
    Update(*at);
  }

  template <typename Visitor>
  static void Visit(Node* node, std::string_view key, const Visitor& visitor) {
    if (node == nullptr || !node->furthest->EndsAfter(key)) return;
    Visit(node->left.get(), key, visitor);
    if (key < node->begin) return;
    if (node->EndsAfter(key)) visitor(node->value);
    Visit(node->right.get(), key, visitor);
  }

  template <typename Visitor>
  static void VisitAll(Node* node, const Visitor& visitor) {
    if (node == nullptr) return;
    VisitAll(node->left.get(), visitor);
    visitor(node->value);
    VisitAll(node->right.get(), visitor);
  }

  Link root_;
  uint64_t drawn_ = 0;
};

}  // namespace lockstep::server

#endif  // LOCKSTEP_SERVER_ETCD_SERVICE_RANGE_INDEX_H_
