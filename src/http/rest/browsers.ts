/**
 * Restricts REST requests from web pages. Any page can make a browser send requests to any address, and the browser
 * adds its cached Basic credentials. So only a secret token proves that such a request is authorized.
 */
import { corsHeaders } from "../../base/net/http-messages.ts";
import type { Configuration } from "../../config/configuration.ts";
import { hostOf, isNobodysName } from "../access.ts";
import { RestRefusal } from "./refusal.ts";

/**
 * Browsers send no `Origin` for an image, and no `Sec-Fetch-Site` if they are old or the address is not secure. But a
 * page cannot change `User-Agent` in a request to another origin without asking the server first.
 */
function isFromBrowser(headers: Headers, hasBearer: boolean): boolean {
  if (headers.has("origin") || headers.has("sec-fetch-site")) return true;
  // A page must ask for a bearer token, too. So the program that sends one may call itself what it likes.
  if (hasBearer) return false;
  return headers.has("referer") || /^(?:Mozilla|Opera)\//.test(headers.get("user-agent") ?? "");
}

const useToken = "Use http-rest-token or a token of ACL RESTTOKEN.";

export function refusalOfBasic(headers: Headers): RestRefusal | undefined {
  if (!isFromBrowser(headers, false)) return undefined;
  return new RestRefusal(
    403,
    `DENIED Basic authentication is not accepted from browsers. ${useToken}`,
  );
}

/** Checks a request that has shown no secret. */
export function refusalWithoutSecret(
  headers: Headers,
  hasBearer: boolean,
): RestRefusal | undefined {
  if (!isNobodysName(hostOf(headers))) {
    const rule = "Without a password, the host in the URL must be an IP address or localhost.";
    return new RestRefusal(403, `DENIED ${rule} ${useToken}`);
  }
  if (!isFromBrowser(headers, hasBearer)) return undefined;
  return new RestRefusal(
    403,
    `DENIED A web page must not use a node without a password. ${useToken}`,
  );
}

/** Answers a browser's question whether a page may send a request. Cached credentials are never allowed. */
export function preflight(headers: Headers, configuration: Configuration): Response | RestRefusal {
  const cors = corsHeaders(headers, configuration.get("http-rest-origins"));
  if (cors === undefined)
    return new RestRefusal(403, "DENIED This origin is not in http-rest-origins.");
  const allowed = {
    ...cors,
    "Access-Control-Allow-Methods": "GET, HEAD, POST, PUT",
    "Access-Control-Allow-Headers": headers.get("access-control-request-headers") ?? "",
    "Access-Control-Max-Age": "600",
  };
  return new Response(null, { status: 204, headers: allowed });
}
