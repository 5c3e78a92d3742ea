import type { HttpHandler } from "./access-control.ts";

const INVALID_ESCAPE = /%(?![\da-f]{2})/i;
/** Percent-escapes of unreserved characters, such as letters and digits. */
const NEEDLESS_ESCAPE = /%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f|7e)/gi;

/**
 * Normalizes the request target as Go's server does. It removes the scheme and host of an absolute URL, and decodes
 * unnecessary escapes.
 */
export function withNormalizedTarget(next: HttpHandler): HttpHandler {
  return async (request, response) => {
    const { url = "/" } = request;
    if (INVALID_ESCAPE.test(pathOf(url))) {
      response.writeHead(400, { "Content-Type": "text/plain; charset=utf-8", Connection: "close" });
      response.end("400 Bad Request");
      return;
    }
    request.url = url
      .replace(/^https?:\/\/[^/?]*/i, "")
      .replace(/^[^?]*/, (path) => path.replaceAll(NEEDLESS_ESCAPE, (escape) => decodeURIComponent(escape)));
    await next(request, response);
  };
}

/** Redirects a path with an empty, `.` or `..` segment to its canonical form, and `/v3` to `/v3/`, as Go's ServeMux does. */
export function withCleanPathRedirect(next: HttpHandler): HttpHandler {
  return async (request, response) => {
    const { url = "/" } = request;
    const path = pathOf(url);
    const clean = path === "/v3" ? "/v3/" : cleanPath(path);
    if (clean === path || path === "*") return next(request, response);
    response.writeHead(307, { Location: `${clean}${url.slice(path.length)}`, "Content-Length": 0 });
    response.end();
  };
}

function pathOf(url: string): string {
  return url.split("?", 1)[0] ?? "";
}

/** Removes empty segments and resolves `.` and `..`. A trailing slash is preserved. */
function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  const hasTrailingSlash = parts.length > 0 && path.endsWith("/");
  return `/${parts.join("/")}${hasTrailingSlash ? "/" : ""}`;
}
