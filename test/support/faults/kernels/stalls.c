// A busy machine: a thread sometimes stands still around a write, for up to 128 ms and a tenth of its time.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

// A thread that was idle may use the share of this much time at once.
#define SAVED_MICROS 500000

static void stall(void) {
  static __thread int64_t next;
  static __thread unsigned seed;
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  int64_t now = time.tv_sec * 1000000LL + time.tv_nsec / 1000;
  if (seed == 0) seed = time.tv_nsec;
  if (now < next || rand_r(&seed) % 6 != 0) return;
  int micros = 500 << (rand_r(&seed) % 8);
  micros += rand_r(&seed) % micros;
  if (next < now - SAVED_MICROS) next = now - SAVED_MICROS;
  next += 10 * micros;
  int error = errno;
  usleep(micros);
  errno = error;
}

ssize_t send(int socket, const void *bytes, size_t length, int flags) {
  static ssize_t (*real)(int, const void *, size_t, int);
  if (real == NULL) real = dlsym(RTLD_NEXT, "send");
  stall();
  ssize_t sent = real(socket, bytes, length, flags);
  stall();
  return sent;
}

ssize_t write(int file, const void *bytes, size_t length) {
  static ssize_t (*real)(int, const void *, size_t);
  if (real == NULL) real = dlsym(RTLD_NEXT, "write");
  ssize_t written = real(file, bytes, length);
  // Threads wake each other with eight bytes, so often that this would use up the share.
  if (length != 8) stall();
  return written;
}
