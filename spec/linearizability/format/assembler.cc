#include "spec/linearizability/format/assembler.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "spec/linearizability/format/custom_functions.h"
#include "spec/linearizability/format/event_order.h"
#include "spec/linearizability/format/numbers.h"
#include "spec/linearizability/format/spelling.h"

namespace lockstep::linearizability::format {
namespace {

using K = OperationKind;
using Kind = Datum::Kind;

// A usual event's size in a file: to reserve memory once. A wrong guess costs a little time or address space.
constexpr size_t kOperationBytes = 140;

// Of notes, which are for the eye; more of them show nothing.
constexpr size_t kNotesMax = 10'000;

// Jepsen retires a process whose operation ended unknown; clients of our own formats may go on.
HistoryBuilder::AfterUnknown AfterUnknownIn(Format format) {
  const bool ours = format == Format::kNdjson || format == Format::kProtobuf || format == Format::kIntervals;
  return ours ? HistoryBuilder::AfterUnknown::kProcessContinues : HistoryBuilder::AfterUnknown::kProcessEnds;
}

std::string Text(std::string_view view) { return std::string(view); }

bool HasResult(K kind) {
  return kind == K::kRead || kind == K::kRange || kind == K::kDequeue || kind == K::kTransaction;
}

// Returns true for the 0 or "" that Go writes in place of a result that an operation does not have.
bool IsPlaceholder(const Data& data, uint32_t value) {
  return (data[value].kind == Kind::kInteger || data[value].kind == Kind::kText) && IsZeroValue(data, value);
}

// Returns the parts of a key as one name, such as "users/7". Different parts give different names.
std::string JoinedKey(const Data& data, const std::vector<uint32_t>& parts) {
  std::vector<std::string> texts;
  for (const uint32_t part : parts) {
    for (uint32_t i = part; i < data[part].next; ++i) {
      if (data[i].kind < Kind::kVector)
        texts.push_back(absl::StrReplaceAll(Spelling(data[i]), {{"/", "%2F"}, {"%", "%25"}}));
    }
  }
  return absl::StrJoin(texts, "/");
}

// Converts a whole time to millionths. Returns -1, for "not told", if the result does not fit.
int64_t InMillionths(int64_t time) { return time < 0 || time > INT64_MAX / 1'000'000 ? -1 : time * 1'000'000; }

Kind KindAsRead(const Datum& datum, const ReadOptions& options) {
  return options.unquotes_integers && datum.kind == Kind::kText && IntegerIn(datum.text) ? Kind::kInteger : datum.kind;
}

}  // namespace

Assembler::Assembler(const Source& source, Format format, const ReadOptions& options)
    : source_(source),
      format_(format),
      options_(options),
      lines_(source.text()),
      builder_(AfterUnknownIn(format)),
      reader_(source, builder_, format == Format::kJson || format == Format::kNdjson || format == Format::kIntervals) {
  if (options.map.nil) {
    const std::optional<int64_t> number = IntegerIn(*options.map.nil);
    const std::string text = *options.map.nil == "\"\"" ? "" : *options.map.nil;
    reader_.set_absent(number ? builder_.values().Integer(*number) : builder_.values().String(text));
  }
  reader_.set_unquotes_integers(options.unquotes_integers);
  builder_.Reserve(source.text().size() / kOperationBytes);
  reader_.key_types().differ = options.key_types_differ.value_or(false);
  reader_.value_types().differ = options.value_types_differ.value_or(false);
}

std::string Assembler::ProcessName(const Event& event) {
  return event.process_name.empty() ? absl::StrCat(event.process) : Text(event.process_name);
}

absl::Status Assembler::AddHeader(const Data& data, uint32_t map) {
  std::string text;
  for (uint32_t i = map; i < data[map].next; ++i) text += Spelling(data[i]) + " ";
  // Each part of a run may repeat the header.
  if (events_ != 0 && text == header_text_) return BeginPart(), absl::OkStatus();
  if (events_ != 0) return source_.ErrorAt(data[map].offset, "the header must come before the first event");
  header_text_ = std::move(text);
  has_header_ = true;
  for (uint32_t key = map + 1; key < data[map].next; key = data[data[key].next].next) {
    constexpr std::string_view kKnown[] = {"lockstep", "model", "initial", "initial-by-key", "nil-read", "failed-cas"};
    if (std::ranges::find(kKnown, data[key].text) == std::end(kKnown)) Ignore("header field " + Quoted(data[key].text));
  }
  return ParseHeader(source_, data, map, reader_, &header_);
}

// Gives the event's process its number, if it has a name.
absl::Status Assembler::NumberProcess(Event* event) {
  constexpr uint32_t kGreatest = UINT32_MAX - 1;
  if (event->process_name.empty() && event->lane == 0) {
    if (event->process_told && !named_.empty() && event->process > kGreatest - named_.size()) {
      return source_.ErrorAt(event->offset, "beside processes with names, this process's number is too large");
    }
    return absl::OkStatus();
  }
  const std::string name = event->lane == 0 ? ProcessName(*event) : absl::StrCat(ProcessName(*event), "+", event->lane);
  const auto [it, fresh] = named_.try_emplace(name, kGreatest - static_cast<uint32_t>(named_.size()));
  event->process = it->second;
  if (fresh) builder_.NameProcess(event->process, name);
  return absl::OkStatus();
}

absl::Status Assembler::Add(const Data& data, Event event) {
  is_plain_ = is_plain_ && event.is_plain;
  const uint32_t client = event.process;
  if (event.client) {
    if (part_ > 1) SeparateProcess(&event);
    if (absl::Status status = NumberProcess(&event); !status.ok()) return status;
    if (part_ == 1) first_processes_.insert(event.process);
  }
  const bool invokes = event.type == Event::Type::kInvoke;
  if (event.client && events_ == 0 && !invokes && options_.functions == nullptr && HasSteps(data, event)) {
    has_invocations_ = false;
  }
  if (event.client && !has_invocations_) {
    if (invokes) {
      return source_.ErrorAt(event.offset,
                             "the file's first transaction has no invocation, but this one has; record all or none");
    }
    if (event.type != Event::Type::kInfo || HasSteps(data, event)) {
      Event invocation = event;
      invocation.type = Event::Type::kInvoke;
      builder_.NameProcess(event.process, ProcessName(event));  // A named process may go on after an `info`.
      if (absl::Status status = AddClientEvent(data, invocation, client); !status.ok()) return status;
    }
  }
  const bool note = event.type == Event::Type::kInfo && builder_.OpenOperation(event.process) == nullptr;
  if (!event.client || note) {
    ++ignored_;
    Ignore(event.client ? "info event that ends no operation" : "event of the nemesis");
    if (notes_.size() < kNotesMax && !event.f.empty()) {
      notes_.push_back({events_, absl::StrCat(ProcessName(event), ": ", Text(event.f))});
    }
    return absl::OkStatus();
  }
  const std::optional<Data> with_texts = cell_texts_.Apply(data, event);
  const Data& settled = with_texts ? *with_texts : data;
  if (options_.functions == nullptr && event.f == "drain") return AddDrain(settled, std::move(event));
  return AddClientEvent(settled, std::move(event), client);
}

absl::Status Assembler::AddClientEvent(const Data& data, Event event, uint32_t client) {
  if (!event.process_told) process_missing_ = true;
  absl::Status status = InferFunction(data, &event);
  if (!status.ok()) return status;
  const bool invokes = event.type == Event::Type::kInvoke;
  const bool finds_nothing = !invokes && !event.is_record && ApplyAbsence(data, &event) && !options_.independent;
  const bool has_parts =
      event.key_parts.size() > 1 || (event.key_parts.size() == 1 && data[event.key_parts[0]].kind >= Kind::kVector);
  if (event.key_parts.size() == 1) event.key = event.key_parts[0];
  if (!finds_nothing && !has_parts) return AddSettledEvent(data, event, client);
  Data extended = data;
  if (finds_nothing) {
    event.value = extended.size();
    extended.Add(Kind::kNil, event.offset);
  }
  if (has_parts) {
    if (options_.independent) return source_.ErrorAt(event.offset, "a key of several parts excludes --independent");
    event.key = extended.size();
    extended.Add(Kind::kText, event.offset, extended.Keep(JoinedKey(data, event.key_parts)));
  }
  return AddSettledEvent(extended, event, client);
}

absl::Status Assembler::AddSettledEvent(const Data& data, const Event& event, uint32_t client) {
  NoteFailure(event);
  absl::Status status;
  if (options_.functions != nullptr) {
    status = AddCustom(data, event, client);
  } else {
    AccountForReadArgument(data, event);
    status = event.type == Event::Type::kInvoke ? Invoke(data, event) : Complete(data, event);
  }
  if (!status.ok()) return status;
  NoteTime(event);
  ++events_;
  return absl::OkStatus();
}

absl::Status Assembler::InferFunction(const Data& data, Event* event) const {
  if (!event->f.empty()) return absl::OkStatus();
  const Operation* open = event->type == Event::Type::kInvoke ? nullptr : builder_.OpenOperation(event->process);
  if (open != nullptr) {
    if (options_.functions == nullptr) event->f = FunctionOf(open->kind);
    return absl::OkStatus();
  }
  if (HasSteps(data, *event)) {
    event->f = FunctionOf(K::kTransaction);
    return absl::OkStatus();
  }
  return source_.ErrorAt(event->offset, "this event has no f; expected a function such as read or write");
}

absl::Status Assembler::AddCustom(const Data& data, Event event, uint32_t client) {
  const uint32_t process = std::exchange(event.process, client);
  const Operation* open = builder_.OpenOperation(process);
  const bool is_ok = event.type == Event::Type::kOk;
  absl::Status status;
  const absl::StatusOr<Parts> parts = PartsOf(data, event);
  if (parts.ok()) {
    event.key = parts->key;
    event.value = parts->value;
  } else if (is_ok || event.type == Event::Type::kInvoke) {
    return parts.status();
  }
  if (event.type == Event::Type::kInvoke) {
    if (KindOf(event.f) == K::kRead) NotePairs(data, event.value);
    const absl::StatusOr<Key> key = IsNil(data, event.key) ? MissingKey(event) : reader_.ToKey(data, event.key);
    if (!key.ok()) return key.status();
    if (open != nullptr) {
      return source_.ErrorAt(event.offset, absl::StrCat("process ", ProcessName(event), " begins ", Text(event.f),
                                                        " before its last operation has ended"));
    }
    const absl::StatusOr<uint32_t> call = options_.functions->Invoke(source_, data, event);
    if (!call.ok()) return call.status();
    status = builder_.Invoke(process, {K::kWrite, *key, builder_.values().Integer(*call), kNil, LineOf(event)});
  } else {
    const Outcome outcome = is_ok                              ? Outcome::kOk
                            : event.type == Event::Type::kFail ? Outcome::kFail
                                                               : Outcome::kUnknown;
    if (open != nullptr && outcome != Outcome::kUnknown) {
      const auto call = static_cast<uint32_t>(builder_.values().AsInteger(open->argument));
      if (status = options_.functions->Complete(source_, data, event, call); !status.ok()) return status;
    }
    status = builder_.Complete(process, {.outcome = outcome, .line = LineOf(event)});
  }
  return status.ok() ? status : source_.ErrorAt(event.offset, std::string(status.message()));
}

void Assembler::NoteTime(const Event& event) {
  if (event.time < 0 && !event.instant && times_.empty()) return;
  if (event.instant) time_forms_ |= event.instant->form;
  if (!event.is_record &&
      (!exact_times_.empty() || (event.instant && (event.time < 0 || event.instant->value != event.time)))) {
    for (size_t i = exact_times_.size(); i < times_.size(); ++i)
      exact_times_.push_back(times_[i] < 0 ? NAN : static_cast<long double>(times_[i]));
    exact_times_.resize(events_, NAN);
    exact_times_.push_back(event.instant ? event.instant->value : NAN);
  }
  // Go and JavaScript write 3.0 as 3, so one fraction makes all times of the file count millionths.
  if (event.time_has_fraction && !std::exchange(times_have_fractions_, true)) {
    for (int64_t& time : times_) time = InMillionths(time);
  }
  times_.resize(events_, -1);
  times_.push_back(times_have_fractions_ && !event.time_has_fraction ? InMillionths(event.time) : event.time);
}

void Assembler::NotePairs(const Data& data, uint32_t value) {
  if (options_.independent) {
    asks_pairs_ = asks_pairs_ || IsNil(data, value);
  } else if (value != Event::kAbsent && data[value].kind == Kind::kVector && data[value].integer == 2) {
    asks_pairs_ = asks_pairs_ || data[data[value + 1].next].kind == Kind::kNil;
  }
}

absl::StatusOr<Assembler::Parts> Assembler::PartsOf(const Data& data, const Event& event) const {
  if (!options_.independent) return Parts{event.key, event.value};
  if (event.value == Event::kAbsent || data[event.value].kind != Kind::kVector || data[event.value].integer != 2) {
    const size_t offset = event.value == Event::kAbsent ? event.offset : data[event.value].offset;
    return source_.Expected(offset, "a value [key value], because of --independent");
  }
  const uint32_t key = event.value + 1;
  return Parts{key, data[key].next};
}

absl::Status Assembler::Invoke(const Data& data, const Event& event) {
  const std::optional<K> kind = KindOf(event.f);
  if (!kind) {
    return source_.ErrorAt(event.offset, "unknown function " + Text(event.f) +
                                             "; expected read, write, cas, append, delete, range, delete-range, txn, "
                                             "acquire, release, renew, add, enqueue, dequeue, drain or transfer; "
                                             "translate it as in --map write=NAME, or define it with --model=FILE");
  }
  absl::StatusOr<Parts> parts = PartsOf(data, event);
  if (!parts.ok()) return parts.status();
  Invocation invocation;
  invocation.kind = *kind;
  invocation.line = LineOf(event);
  const bool steps = parts->value != Event::kAbsent && (*kind == K::kRead || *kind == K::kWrite) &&
                     ValueReader::LooksLikeSteps(data, parts->value);
  if (steps) invocation.kind = K::kTransaction;
  evidence_.Saw(invocation.kind);
  if (invocation.kind != K::kTransaction && !(IsNil(data, event.guards) && IsNil(data, event.otherwise))) {
    return source_.ErrorAt(event.offset, "only a txn can have the fields guards and else");
  }
  if (invocation.kind == K::kTransaction) {
    if (absl::Status status = reader_.ScopeStepsTo(data, parts->key); !status.ok()) return status;
    asks_pairs_ = asks_pairs_ || options_.independent;
  } else if (*kind == K::kRange || *kind == K::kDeleteRange) {
    if (!IsNil(data, parts->key)) Ignore("key of a range");
  } else {
    if (options_.independent ? parts->key == Event::kAbsent : IsNil(data, parts->key)) {
      invocation.key = MissingKey(event);
    } else {
      absl::StatusOr<Key> key = reader_.ToKey(data, parts->key);
      if (!key.ok()) return key.status();
      invocation.key = *key;
    }
  }
  if (absl::Status status = ReadArgument(data, event, parts->value, &invocation); !status.ok()) return status;
  const absl::Status status = builder_.Invoke(event.process, invocation);
  if (status.ok()) return status;
  return source_.ErrorAt(event.offset, std::string(status.message()));
}

absl::Status Assembler::ReadArgument(const Data& data, const Event& event, uint32_t value, Invocation* invocation) {
  const auto needed = [&](std::string_view what) {
    return source_.ErrorAt(event.offset, Text(event.f) + " without a value; expected " + Text(what));
  };
  const bool absent = value == Event::kAbsent;
  switch (invocation->kind) {
    case K::kRead:
      NotePairs(data, value);
      return absl::OkStatus();
    case K::kDelete:
      if (!IsNil(data, value) && IsNil(data, event.key) && !options_.independent) {
        UnusedValue(event, UnusedField::Place::kArgument);
      }
      return absl::OkStatus();
    case K::kAcquire:
    case K::kDequeue:
      return absl::OkStatus();
    case K::kTransaction: {
      if (absent) return needed("its steps [[f key value] ...]");
      if (absl::Status s = ReadTransaction(data, event, value, /*answers=*/false, &transaction_); !s.ok()) return s;
      open_transactions_[event.process] = {transaction_, reader_.step_prefix()};
      invocation->transaction = &transaction_;
      return absl::OkStatus();
    }
    case K::kCompareAndSet: {
      if (absent) return needed("[old new]");
      absl::StatusOr<ValueReader::Exchange> exchange = reader_.ToExchange(data, value);
      if (!exchange.ok()) return exchange.status();
      invocation->expected = exchange->expected;
      invocation->argument = exchange->argument;
      return absl::OkStatus();
    }
    case K::kRange:
    case K::kDeleteRange:
    case K::kTransfer: {
      if (absent) return needed(invocation->kind == K::kTransfer ? "{:from :to :amount}" : "[first end]");
      absl::StatusOr<Value> argument =
          invocation->kind == K::kTransfer ? reader_.ToTransfer(data, value) : reader_.ToRange(data, value);
      if (!argument.ok()) return argument.status();
      invocation->argument = *argument;
      return absl::OkStatus();
    }
    case K::kRelease:
      if (!IsNil(data, value)) evidence_.token = true;
      break;
    case K::kAppend:
      if (absent) return needed("what is appended");
      (data[value].kind == Kind::kText ? evidence_.append_text : evidence_.append_other) = true;
      break;
    case K::kAdd:
      if (absent) return needed("what is added");
      if (KindAsRead(data[value], options_) != Kind::kInteger) evidence_.add_other = true;
      break;
    case K::kWrite:
      if (absent) return needed("what is written");
      writes_pairs_ = writes_pairs_.value_or(true) && data[value].kind == Kind::kVector && data[value].integer == 2;
      break;
    case K::kEnqueue:
      if (absent) return needed("the element");
      break;
    case K::kRenew:
      if (absent) return needed("the lease's token");
      break;
  }
  if (absent) return absl::OkStatus();
  invocation->argument = invocation->kind == K::kWrite ? reader_.ToStored(data, value) : reader_.ToValue(data, value);
  return absl::OkStatus();
}

absl::Status Assembler::Complete(const Data& data, const Event& event) {
  const Operation* open = builder_.OpenOperation(event.process);
  if (open != nullptr) {
    const std::optional<K> kind = KindOf(event.f);
    const bool steps = open->kind == K::kTransaction && (kind == K::kRead || kind == K::kWrite);
    if (kind != open->kind && !steps) {
      return source_.ErrorAt(event.offset,
                             absl::StrCat("process ", ProcessName(event), " completes a ", Text(event.f),
                                          ", but its open operation is a ", Text(linearizability::Name(open->kind))));
    }
  }
  Completion completion;
  completion.line = LineOf(event);
  completion.log_index = event.log_index;
  switch (event.type) {
    case Event::Type::kOk:
      completion.outcome = Outcome::kOk;
      break;
    case Event::Type::kFail:
      completion.outcome = Outcome::kFail;
      break;
    default:
      completion.outcome = Outcome::kUnknown;
      break;
  }
  if (open != nullptr && event.type == Event::Type::kOk) {
    absl::StatusOr<Parts> parts = PartsOf(data, event);
    if (!parts.ok()) return parts.status();
    if (absl::Status status = ReadAnswer(data, event, *parts, *open, &completion); !status.ok()) return status;
  } else if (open != nullptr && event.type == Event::Type::kFail) {
    const bool is_cas = open->kind == K::kCompareAndSet;
    relevant_.cas_failed = relevant_.cas_failed || is_cas;
    relevant_.other_failure = relevant_.other_failure || is_cas == event.has_error;
  }
  const bool lacks_result =
      open != nullptr && event.type == Event::Type::kOk && event.value == Event::kAbsent && HasResult(open->kind);
  if (open != nullptr && (open->kind == K::kRead || open->kind == K::kDequeue) && lacks_result) {
    result_missing_ = true;
    if (options_.missing_result == MissingResult::kNull) completion.result = kNil;
  }
  if (open != nullptr && open->kind == K::kTransaction && event.type == Event::Type::kInfo) {
    open_transactions_.erase(event.process);
  }
  const absl::Status status = builder_.Complete(event.process, completion);
  if (status.ok()) return status;
  return source_.ErrorAt(event.offset, std::string(status.message()));
}

absl::Status Assembler::ReadAnswer(const Data& data, const Event& event, const Parts& parts, const Operation& open,
                                   Completion* completion) {
  const uint32_t value = parts.value;
  if (open.kind == K::kTransaction) {
    return value == Event::kAbsent ? absl::OkStatus() : AnswerTransaction(data, event, value, completion);
  }
  const bool keyless = open.kind == K::kRange || open.kind == K::kDeleteRange;
  // A completion may repeat only some parts of its key.
  const auto is_key_part = [](const FieldMap::Path& entry) {
    return entry.role == Role::kKey || entry.role == Role::kScope;
  };
  const bool has_scope = options_.map.Has(Role::kScope) || std::ranges::count_if(options_.map.paths, is_key_part) > 1;
  if (!IsNil(data, parts.key) && !keyless && !has_scope) {
    absl::StatusOr<Key> key = reader_.ToKey(data, parts.key);
    if (!key.ok()) return key.status();
    if (*key != open.key) {
      return source_.ErrorAt(data[parts.key].offset, absl::StrCat("process ", ProcessName(event),
                                                                  "'s open operation is on "
                                                                  "another key"));
    }
  }
  if (value == Event::kAbsent) return absl::OkStatus();
  switch (open.kind) {
    case K::kRead: {
      const std::optional<ModelKind> told = options_.model ? options_.model : header_.model;
      const bool set = told ? told == ModelKind::kSet : evidence_.Has(K::kAdd);
      if (set && data[value].kind == Kind::kMap) {
        const absl::StatusOr<Value> keys = reader_.ToSetOfKeys(data, value);
        evidence_.read_list = true;
        completion->result = keys.value_or(kNil);
        return keys.status();
      }
      NoteRead(data, value);
      completion->result = set ? reader_.ToSet(data, value) : reader_.ToStored(data, value);
      return absl::OkStatus();
    }
    case K::kRange: {
      absl::StatusOr<Value> answer = reader_.ToRangeAnswer(data, value);
      if (!answer.ok()) return answer.status();
      completion->result = *answer;
      return absl::OkStatus();
    }
    case K::kAcquire:
      if (!IsNil(data, value)) evidence_.token = true;
      completion->result = IsNil(data, value) ? kUnknownValue : reader_.ToValue(data, value);
      return absl::OkStatus();
    case K::kDequeue:
      completion->result = reader_.ToStored(data, value);
      return absl::OkStatus();
    default:
      return CheckRepeated(data, event, value, open);
  }
}

absl::Status Assembler::CheckRepeated(const Data& data, const Event& event, uint32_t value, const Operation& open) {
  if (IsNil(data, value)) return absl::OkStatus();
  bool same = true;
  switch (open.kind) {
    case K::kWrite:
    case K::kAppend:
    case K::kAdd:
    case K::kEnqueue:
      same = reader_.ToValue(data, value) == open.argument || (open.kind != K::kAdd && IsPlaceholder(data, value));
      break;
    case K::kCompareAndSet: {
      absl::StatusOr<ValueReader::Exchange> exchange = reader_.ToExchange(data, value);
      if (!exchange.ok()) return IsPlaceholder(data, value) ? absl::OkStatus() : exchange.status();
      same = exchange->expected == open.expected && exchange->argument == open.argument;
      break;
    }
    case K::kTransfer: {
      absl::StatusOr<Value> transfer = reader_.ToTransfer(data, value);
      if (!transfer.ok()) return transfer.status();
      same = *transfer == open.argument;
      break;
    }
    default:
      if (reader_.ToValue(data, value) != open.argument &&
          !(data[value].kind == Kind::kText && IsZeroValue(data, value)))
        UnusedValue(event, UnusedField::Place::kResult);
      break;
  }
  if (same) return absl::OkStatus();
  return source_.ErrorAt(data[value].offset,
                         absl::StrCat("process ", ProcessName(event), " completes its ", Text(event.f),
                                      " with another value than it invoked it with"));
}

void Assembler::NoteRead(const Data& data, uint32_t value) {
  switch (KindAsRead(data[value], options_)) {
    case Kind::kNil:
      relevant_.nil_answered = true;
      break;
    case Kind::kVector:
    case Kind::kSet:
      evidence_.read_list = true;
      break;
    case Kind::kMap:
      evidence_.read_map = true;
      break;
    case Kind::kInteger:
      evidence_.read_integer = true;
      break;
    default:
      evidence_.read_other = true;
      break;
  }
}

absl::StatusOr<HistoryFile> Assembler::Finish() && {
  HistoryFile file;
  file.name = source_.name();
  file.format = format_;
  if (options_.functions == nullptr) {
    const absl::Status status = SettleSemantics(options_, header_, evidence_, relevant_, builder_, &file);
    if (!status.ok()) return status;
  } else if (has_header_) {
    Ignore("header, which describes a built-in model");
  }
  if ((options_.missing_result == MissingResult::kNull || finds_nothing_ || options_.map.nil) && !options_.nil_read) {
    file.semantics.nil_read = Semantics::NilRead::kValue;
  }
  file.ignored = ignored_input_.Phrases();
  if (process_missing_) file.assumed.push_back("events without a process are process 0's");
  file.has_clients = !process_missing_;
  file.events_ignored = ignored_;
  file.notes = std::move(notes_);
  file.looks_independent = asks_pairs_;
  file.is_independent = options_.independent;
  if (!times_.empty()) times_.resize(events_, -1);
  file.times = std::move(times_);
  if (!exact_times_.empty()) exact_times_.resize(events_, NAN);
  file.exact_times = std::move(exact_times_);
  // A fraction is one of a second.
  file.time_unit_ns = format_ == Format::kNdjson || times_have_fractions_ ? 1000 : 1;
  file.times_have_fractions = times_have_fractions_;
  // An operation without a key still carries key 0, which must exist.
  if (events_ != 0 && !reader_.has_key() && keyless_line_ == 0) reader_.SoleKey();
  if (file.semantics.initial == reader_.absent()) file.semantics.initial = kNil;
  file.history = std::move(builder_).Finish();
  FinishFields(&file);
  if (result_missing_ && !options_.missing_result && !has_header_) {
    ReadOptions other = options_;
    other.missing_result = MissingResult::kNull;
    file.doubts.push_back({"if a read without a result says nothing", "--missing-result=unknown", "if it returned nil",
                           "--missing-result=nil", other, Reading::Overturns::kPass});
  }
  file.has_invocations = has_invocations_;
  file.has_header = has_header_;
  file.has_parts = part_ > (events_ == part_begin_ ? 2 : 1);
  file.splits_clients = splits_clients_;
  // A string to which others are appended is no number.
  file.quotes_integers = reader_.quotes_integers() && !has_header_ && !evidence_.append_text;
  FinishDrains(&file);
  return file;
}

}  // namespace lockstep::linearizability::format
