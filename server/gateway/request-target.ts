import type { HttpHandler } from "./access-control.ts";

const INVALID_ESCAPE = /%(?![\da-f]{2})/i;
/** Letters, digits and the like that are escaped without need. */
const NEEDLESS_ESCAPE = /%(?:2[de]|3\d|[46][1-9a-f]|[57][\da]|5f|7e)/gi;

/** Reads what a request is for as Go's server does: the proxy form and needless escapes are taken off its URL. */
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

/** Sends whoever asks for a path with `//`, `.` or `..` in it to the one that it means, as Go's ServeMux does. */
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

/** Without empty parts and ways up; a slash at the end stays. */
function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  const isFolder = parts.length > 0 && path.endsWith("/");
  return `/${parts.join("/")}${isFolder ? "/" : ""}`;
}
