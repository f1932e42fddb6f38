/**
 * Works around uPlot throwing an error on load if the browser reports an invalid language tag, such as `en-US@posix`.
 * Import this file before uPlot.
 */
try {
  Intl.getCanonicalLocales(navigator.language);
} catch {
  Object.defineProperty(navigator, "language", { value: "en-US" });
}
