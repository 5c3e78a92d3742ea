import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { builtSiteFolder } from "./build-folders.ts";
import { importSitePackage } from "./install.ts";

type Sirv = (folder: string, options: { readonly onNoMatch: RequestListener }) => RequestListener;

const notFound: RequestListener = (_, response) => void response.writeHead(404).end("Not found\n");

/** Serves the built site on a free loopback port, and returns its URL. VitePress's preview listens on every address. */
export async function serveSite(base: string): Promise<string> {
  const { default: sirv } = (await importSitePackage("sirv")) as { readonly default: Sirv };
  const serveFile = sirv(builtSiteFolder, { onNoMatch: notFound });
  const server = createServer((request, response) => {
    if (request.url?.startsWith(base) === true) {
      request.url = request.url.slice(base.length - 1);
      serveFile(request, response);
    } else notFound(request, response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${String((server.address() as AddressInfo).port)}${base}`;
}
