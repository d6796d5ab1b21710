// Writes a backup of the store to a file. The file I/O runs on a background thread (Dispatcher::file_thread).
#ifndef LOCKSTEP_SERVER_EMBED_BACKUP_CALL_H_
#define LOCKSTEP_SERVER_EMBED_BACKUP_CALL_H_

#include <memory>
#include <string>

#include "server/embed/dispatcher.h"
#include "server/kv/types.h"

namespace lockstep::kv::internal {

// Writes to a temporary file next to `path`, which it renames on success and removes on failure.
Future<BackupInfo> StartBackup(const std::shared_ptr<Dispatcher>& dispatcher, std::string path, Timeout timeout);

}  // namespace lockstep::kv::internal

#endif  // LOCKSTEP_SERVER_EMBED_BACKUP_CALL_H_
