/** Runs `create` with this umask, so that its files have the right permissions from their first moment. */
export function withUmask<Result>(mask: number, create: () => Result): Result {
  const before = process.umask(mask);
  try {
    return create();
  } finally {
    process.umask(before);
  }
}
