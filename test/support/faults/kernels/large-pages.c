// A kernel whose pages have PAGE_BYTES bytes: madvise refuses a start inside a page, and rounds the length up.
// Only callers that find the function with dlsym get these rules. The runtime's own code was compiled for the real pages.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

static int advise(void *start, size_t length, int advice) {
  size_t page = strtoul(getenv("PAGE_BYTES"), NULL, 10);
  if ((uintptr_t)start % page != 0) {
    errno = EINVAL;
    return -1;
  }
  return madvise(start, (length + page - 1) / page * page, advice);
}

#ifdef __x86_64__
#define FIRST_VERSION "GLIBC_2.2.5"
#else
#define FIRST_VERSION "GLIBC_2.17"
#endif

void *dlsym(void *library, const char *name) {
  if (library != RTLD_NEXT && strcmp(name, "madvise") == 0) return advise;
  void *(*find)(void *, const char *) = dlvsym(RTLD_NEXT, "dlsym", FIRST_VERSION);
  return find(library, name);
}
