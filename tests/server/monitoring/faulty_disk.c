// A process that preloads this library has a disk that is slow, stalled, hung, full or failing while a file exists
// whose path is $DISK_FAULT with that suffix.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static int Has(const char* fault) {
  char path[PATH_MAX];
  snprintf(path, sizeof(path), "%s.%s", getenv("DISK_FAULT"), fault);
  return access(path, F_OK) == 0;
}

static void Delay(void) {
  if (Has("slow")) usleep(700000);
  while (Has("stalled") || Has("hung")) usleep(10000);
}

static int Fails(void) { return Has("failing") && (errno = EIO); }

// A hung disk does not answer even the calls that write nothing, as a network file system without its server.
static void HangAt(const char* path) {
  const int is_data = strstr(path, getenv("DISK_FAULT")) == path || strstr(path, "/proc/thread-self/fd/") == path;
  while (is_data && Has("hung")) usleep(10000);
}

static void HangOn(int fd) {
  if (!Has("hung")) return;
  char link[PATH_MAX];
  char path[PATH_MAX] = "";
  snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof(path) - 1) > 0) HangAt(path);
}

int stat(const char* path, struct stat* info) {
  HangAt(path);
  return fstatat(AT_FDCWD, path, info, 0);
}

int fstat(int fd, struct stat* info) {
  HangOn(fd);
  return fstatat(fd, "", info, AT_EMPTY_PATH);
}

ssize_t pread(int fd, void* out, size_t bytes, off_t offset) {
  HangOn(fd);
  return syscall(SYS_pread64, fd, out, bytes, offset);
}

int close(int fd) {
  HangOn(fd);
  return (int)syscall(SYS_close, fd);
}

// Without io_uring, the log is synced by one of the next two calls.
int io_uring_queue_init(unsigned entries, void* ring, unsigned flags) { return -ENOSYS; }

int fdatasync(int fd) {
  Delay();
  return Fails() ? -1 : (int)syscall(SYS_fdatasync, fd);
}

ssize_t pwritev2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
  if (flags != 0) Delay();
  if (flags != 0 && Fails()) return -1;
  if (!Has("full")) return syscall(SYS_pwritev2, fd, parts, count, offset, 0L, flags);
  errno = ENOSPC;
  return -1;
}

ssize_t pwritev(int fd, const struct iovec* parts, int count, off_t offset) {
  return pwritev2(fd, parts, count, offset, 0);
}

int statvfs(const char* path, struct statvfs* disk) {
  int (*real)(const char*, struct statvfs*) = dlsym(RTLD_NEXT, "statvfs");
  const int result = real(path, disk);
  if (result == 0) disk->f_bavail = Has("full") ? 0 : disk->f_blocks;
  return result;
}
