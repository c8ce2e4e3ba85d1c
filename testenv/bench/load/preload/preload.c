// A library for LD_PRELOAD. It reads its settings from the file $FAILOVERD_BENCH_SETTINGS, which may change while the
// process runs.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { group_port = 23061, members = 3 };

static volatile const struct {
  unsigned char sync_milliseconds; // added to each sync, as by a disk that is reached over a network
  unsigned char pages_per_second;  // that the disk reads, or 0 for no limit
  in_port_t redirect[members];     // where connections to a member of Group Replication go instead, or 0
} *settings;

static int (*next_fsync)(int), (*next_fdatasync)(int), (*next_connect)(int, const struct sockaddr *, socklen_t);

__attribute__((constructor)) static void begin(void) {
  next_fsync = dlsym(RTLD_NEXT, "fsync");
  next_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  next_connect = dlsym(RTLD_NEXT, "connect");
  const char *path = getenv("FAILOVERD_BENCH_SETTINGS");
  int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
  if (file < 0) return;
  void *page = mmap(NULL, sizeof *settings, PROT_READ, MAP_SHARED, file, 0);
  if (page != MAP_FAILED) settings = page;
  close(file);
}

static int slowly(int (*sync)(int), int file) {
  struct timespec wait = {.tv_nsec = settings ? settings->sync_milliseconds * 1000000L : 0};
  if (wait.tv_nsec > 0) nanosleep(&wait, NULL);
  return sync(file);
}

int fsync(int file) { return slowly(next_fsync, file); }
int fdatasync(int file) { return slowly(next_fdatasync, file); }

ssize_t pread64(int file, void *to, size_t bytes, off64_t at) {
  static pthread_mutex_t queue = PTHREAD_MUTEX_INITIALIZER;
  long rate = settings ? settings->pages_per_second : 0;
  for (size_t page = 0; rate > 0 && page < bytes / 16384; page++) {
    pthread_mutex_lock(&queue);
    usleep(1000000 / rate);
    pthread_mutex_unlock(&queue);
  }
  return syscall(SYS_pread64, file, to, bytes, at);
}
ssize_t pread(int file, void *to, size_t bytes, off_t at) { return pread64(file, to, bytes, at); }

int connect(int socket, const struct sockaddr *address, socklen_t length) {
  if (settings && length >= sizeof(struct sockaddr_in) && address->sa_family == AF_INET) {
    struct sockaddr_in to = *(const struct sockaddr_in *)address;
    int member = ntohs(to.sin_port) - group_port;
    if (member >= 0 && member < members && settings->redirect[member]) {
      to.sin_port = settings->redirect[member];
      return next_connect(socket, (struct sockaddr *)&to, sizeof to);
    }
  }
  return next_connect(socket, address, length);
}
