/*
 * Sets the wall clock of a process wrong. The file $CLOCK_OFFSET has the error in milliseconds, as 64 bits. Tests
 * overwrite it while the process runs. The monotonic clock and the times of files stay right. Used by
 * test/support/site/weather.ts.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define BILLION 1000000000LL
#define REAL(name) ({ static typeof(&name) real; real ? real : (real = dlsym(RTLD_NEXT, #name)); })

static const int64_t none;
static const volatile int64_t *offset_ms = &none;

__attribute__((constructor)) static void map_offset(void) {
  int file = open(getenv("CLOCK_OFFSET"), O_RDONLY);
  offset_ms = mmap(NULL, sizeof *offset_ms, PROT_READ, MAP_SHARED, file, 0);
  if (offset_ms == MAP_FAILED) abort();
  close(file);
}

static struct timespec shifted(const struct timespec *time, int64_t milliseconds) {
  __int128 total = (__int128)time->tv_sec * BILLION + time->tv_nsec + milliseconds * 1000000;
  return (struct timespec){total / BILLION, total % BILLION};
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  int result = REAL(clock_gettime)(clock, time);
  if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) *time = shifted(time, *offset_ms);
  return result;
}

int gettimeofday(struct timeval *time, void *zone) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  TIMESPEC_TO_TIMEVAL(time, &now);
  return 0;
}

time_t time(time_t *result) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (result != NULL) *result = now.tv_sec;
  return now.tv_sec;
}

/* The kernel compares a deadline with the right clock. Without this, threads would spin, or sleep for a year. */
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex,
                           const struct timespec *deadline) {
  int is_monotonic = condition->__data.__wrefs & 2;
  struct timespec right = shifted(deadline, is_monotonic ? 0 : -*offset_ms);
  return REAL(pthread_cond_timedwait)(condition, mutex, &right);
}
