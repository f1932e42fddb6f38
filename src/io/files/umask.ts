/**
 * Runs `create` with the given umask, so that its files have the right permissions from the moment they are created.
 */
export function withUmask<Result>(mask: number, create: () => Result): Result {
  const before = process.umask(mask);
  try {
    return create();
  } finally {
    process.umask(before);
  }
}
