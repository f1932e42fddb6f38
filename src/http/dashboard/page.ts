/**
 * The dashboard's HTML page and static files, which are embedded in the executable. They hold no secrets, so they are
 * served without a login.
 */
import { readFileSync } from "node:fs";
import stylePath from "../../../build/out/dashboard.css.gz" with { type: "file" };
import scriptPath from "../../../build/out/dashboard.js.gz" with { type: "file" };
import { WholeResponse } from "../../base/net/http-messages.ts";

const policy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
];

/** For every response of the dashboard. */
export const safetyHeaders = {
  "Content-Security-Policy": policy.join("; "),
  "X-Content-Type-Options": "nosniff",
  "Cross-Origin-Resource-Policy": "same-origin",
  // With `no-referrer`, some browsers send `Origin: null`.
  "Referrer-Policy": "same-origin",
} as const;

/** The addresses are relative, so that the page also works below a path of a proxy. */
const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Atoll</title>
<link rel="icon" href="dashboard/icon.svg">
<link rel="stylesheet" href="dashboard/page.css">
<script type="module" src="dashboard/page.js"></script>
</head>
<body><noscript>The dashboard of Atoll needs JavaScript.</noscript></body>
</html>
`;

const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 24 24">
<circle cx="12" cy="12" r="9" pathLength="30" fill="none" stroke="#12909f" stroke-width="4"
stroke-dasharray="6.6 3.4" stroke-linecap="round"/>
</svg>
`;

export class PageFile {
  private readonly tag: string;
  private plain: Uint8Array | undefined;

  constructor(
    private readonly type: string,
    private readonly compressed: Uint8Array<ArrayBuffer>,
  ) {
    this.tag = `W/"${Bun.hash(compressed).toString(36)}"`;
  }

  /** Browsers ask again at each visit, so that they never show the page of an earlier version. */
  respond(requested: Headers): WholeResponse {
    const headers = {
      ...safetyHeaders,
      "Content-Type": `${this.type}; charset=utf-8`,
      "Cache-Control": "no-cache",
      ETag: this.tag,
      Vary: "Accept-Encoding",
    };
    if (requested.get("if-none-match")?.includes(this.tag))
      return new WholeResponse(304, headers, "");
    if (/\bgzip\b(?!\s*;\s*q=0(?:\.0*)?\s*(?:,|$))/i.test(requested.get("accept-encoding") ?? ""))
      return new WholeResponse(200, { ...headers, "Content-Encoding": "gzip" }, this.compressed);
    this.plain ??= Bun.gunzipSync(this.compressed);
    return new WholeResponse(200, headers, this.plain);
  }
}

/** Returns the files by their paths. */
export function pageFiles(): Record<string, PageFile> {
  return {
    "/": new PageFile("text/html", Bun.gzipSync(html)),
    "/dashboard/icon.svg": new PageFile("image/svg+xml", Bun.gzipSync(icon)),
    "/dashboard/page.css": new PageFile("text/css", readFileSync(stylePath)),
    "/dashboard/page.js": new PageFile("text/javascript", readFileSync(scriptPath)),
  };
}
