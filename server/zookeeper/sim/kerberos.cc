#include "server/zookeeper/sim/kerberos.h"

#include <utility>

#include "server/zookeeper/kerberos.h"

namespace lockstep::sim::zk {
namespace {

using zookeeper::Gssapi;

constexpr Gssapi::Code kGssFailure = 13 << 16;

// Handles and buffers are on the heap, as in the real library, so that a sanitizer finds their misuse. Each handle is a
// string: a name, or the ticket of a security context.
const std::string& HandleText(Gssapi::Handle handle) { return *static_cast<const std::string*>(handle); }

std::string_view BufferText(const Gssapi::Buffer* buffer) {
  return {static_cast<const char*>(buffer->data), buffer->size};
}

Gssapi::Code Allocate(Gssapi::Handle* handle, std::string_view text) {
  *handle = new std::string(text);
  return Gssapi::kComplete;
}

Gssapi::Code Allocate(Gssapi::Buffer* buffer, std::string_view text) {
  char* const bytes = new char[text.size()];
  *buffer = {text.copy(bytes, text.size()), bytes};
  return Gssapi::kComplete;
}

Gssapi SimulatedGssapi() {
  Gssapi gss{};
  gss.import_name = [](auto, auto text, auto, auto name) { return Allocate(name, BufferText(text)); };
  gss.display_name = [](auto, auto name, auto text, auto) { return Allocate(text, HandleText(name)); };
  gss.display_status = [](auto, auto, auto, auto, auto, auto text) { return Allocate(text, "simulated failure"); };
  gss.acquire_cred_from = [](auto, auto name, auto, auto, auto, auto, auto credentials, auto...) {
    return Allocate(credentials, HandleText(name));
  };
  gss.accept_sec_context = [](auto, auto context, auto, auto input, auto, auto, auto, auto output, auto...) {
    const std::string_view ticket = BufferText(input);
    if (ticket.starts_with(kExpiredTicket)) return kGssFailure;
    if (ticket.starts_with(kMutualTicket)) Allocate(output, kServerProof);
    return Allocate(context, ticket);
  };
  gss.inquire_context = [](auto, auto context, auto client, auto service, auto, auto, auto flags, auto...) {
    *flags = HandleText(context).starts_with(kAnonymousTicket) ? Gssapi::kAnonymousFlag : 0;
    Allocate(client, HandleText(context).substr(1));
    return Allocate(service, "zookeeper/host@OWN");
  };
  gss.wrap = [](auto, auto context, auto, auto, auto input, auto, auto output) {
    return Allocate(output, Signed(HandleText(context), BufferText(input)));
  };
  gss.unwrap = [](auto, auto context, auto input, auto output, auto...) {
    const std::string signature = Signed(HandleText(context), "");
    if (!BufferText(input).starts_with(signature)) return kGssFailure;
    return Allocate(output, BufferText(input).substr(signature.size()));
  };
  gss.release_buffer = [](auto, Gssapi::Buffer* buffer) {
    delete[] static_cast<const char*>(std::exchange(*buffer, {}).data);
    return Gssapi::kComplete;
  };
  const auto release = [](auto, Gssapi::Handle* handle, auto...) {
    delete static_cast<std::string*>(std::exchange(*handle, nullptr));
    return Gssapi::kComplete;
  };
  gss.release_name = gss.release_cred = release;
  gss.delete_sec_context = release;
  return gss;
}

}  // namespace

void EnableKerberos(zookeeper::Options& options) {
  const zookeeper::PrincipalRules rules{
      .text = "RULE:[1:$1@$0](.*@FRIEND)s/x-(.*)@.*/$1/ DEFAULT", .removes_host = true, .removes_realm = true};
  const zookeeper::KerberosOptions kerberos{"keytab", "zookeeper/host",
                                            zookeeper::CompilePrincipalRules(rules).value()};
  options.start_kerberos = zookeeper::OpenKerberos(SimulatedGssapi(), kerberos).value();
}

}  // namespace lockstep::sim::zk
