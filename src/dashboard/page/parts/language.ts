/** uPlot throws as it loads if the browser's language is no valid tag, such as `en-US@posix`. Import this before it. */
try {
  Intl.getCanonicalLocales(navigator.language);
} catch {
  Object.defineProperty(navigator, "language", { value: "en-US" });
}
