// A disk like an SD card: each sync of a file's data takes 20 ms.
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_MICROS 20000

int fdatasync(int file) {
  usleep(DELAY_MICROS);
  return syscall(SYS_fdatasync, file);
}
