// A process that preloads this library has a slow disk: its syncs and its writes to files take longer.
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd) {
  usleep(100000);
  return (int)syscall(SYS_fdatasync, fd);
}

ssize_t write(int fd, const void* bytes, size_t size) {
  struct stat status;
  if (fd > STDERR_FILENO && fstat(fd, &status) == 0 && S_ISREG(status.st_mode)) usleep(10000);
  return syscall(SYS_write, fd, bytes, size);
}
