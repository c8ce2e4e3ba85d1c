// A library for LD_PRELOAD. The first byte of the file $FAILOVERD_SLOW_SYNC says by how many milliseconds each sync of
// the process is delayed, as by a disk that is reached over a network. The byte may change while the process runs.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static volatile const unsigned char *milliseconds;
static int (*next_fsync)(int), (*next_fdatasync)(int);

__attribute__((constructor)) static void begin(void) {
  next_fsync = dlsym(RTLD_NEXT, "fsync");
  next_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  const char *path = getenv("FAILOVERD_SLOW_SYNC");
  int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0) return;
  void *page = mmap(NULL, 1, PROT_READ, MAP_SHARED, file, 0);
  if (page != MAP_FAILED) milliseconds = page;
  close(file);
}

static int slowly(int (*sync)(int), int file) {
  struct timespec wait = {.tv_nsec = milliseconds ? *milliseconds * 1000000L : 0};
  if (wait.tv_nsec > 0) nanosleep(&wait, NULL);
  return sync(file);
}

int fsync(int file) { return slowly(next_fsync, file); }
int fdatasync(int file) { return slowly(next_fdatasync, file); }
