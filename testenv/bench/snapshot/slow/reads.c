// A library for LD_PRELOAD. Each read of a tablespace takes MICROSECONDS longer, however many run at once, as at a network disk.
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int file, void *to, size_t bytes, off64_t at) {
  char link[40], path[4096];
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  ssize_t length = readlink(link, path, sizeof path);
  if (length > 4 && memcmp(path + length - 4, ".ibd", 4) == 0) usleep(MICROSECONDS);
  return syscall(SYS_pread64, file, to, bytes, at);
}
ssize_t pread(int file, void *to, size_t bytes, off_t at) { return pread64(file, to, bytes, at); }
