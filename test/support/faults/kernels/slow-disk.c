// A slow disk. Syncs in the background take a while, and so does closing a large deleted file, which frees its blocks.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_MICROS 300000

int fdatasync(int file) {
  if (gettid() != getpid()) usleep(DELAY_MICROS);
  return syscall(SYS_fdatasync, file);
}

// The runtime closes files through this function, and not through `close`.
long syscall(long number, ...) {
  static long (*real)(long, ...);
  if (real == NULL) real = dlsym(RTLD_NEXT, "syscall");
  long words[6];
  va_list list;
  va_start(list, number);
  for (int at = 0; at < 6; at++) words[at] = va_arg(list, long);
  va_end(list);
  struct stat file;
  int isDeleted = number == SYS_close && fstat(words[0], &file) == 0 && file.st_nlink == 0;
  if (isDeleted && file.st_size > 1000000) usleep(DELAY_MICROS);
  return real(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
