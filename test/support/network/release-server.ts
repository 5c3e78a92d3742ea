import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { atEnd } from "../harness/lifetime.ts";

/**
 * A response body, a status code, or a failure. `cut` closes the connection in the middle of the body, `stall` stops
 * sending in the middle of the body, and `silence` sends nothing.
 */
export type ScriptedResponse = Uint8Array | number | "cut" | "stall" | "silence";
/** The responses to successive requests, by `HOST/PATH`. The last response repeats. */
export type Site = Readonly<Record<string, readonly ScriptedResponse[]>>;

/**
 * Starts a release mirror that redirects each request once, as the real hosts do. It runs in a worker thread, because
 * downloads block the calling thread.
 */
export async function releaseServer(
  site: Site,
): Promise<{ readonly url: string; requests(): Promise<readonly string[]> }> {
  const worker = new Worker(import.meta.filename, { workerData: site, execArgv: [] });
  atEnd(async () => {
    await worker.terminate();
  });
  const [url] = (await once(worker, "message")) as [string];
  return { url, requests: async () => (await (await fetch(`${url}/requests`)).json()) as string[] };
}

function serve(site: Site): void {
  const requests: string[] = [];
  const server = createServer(({ url = "" }, response) => {
    if (url === "/requests") return void response.end(JSON.stringify(requests));
    if (!url.startsWith("/cdn/")) return void response.writeHead(302, { location: `/cdn${url}` }).end();
    const path = url.slice("/cdn/".length);
    const scripted =
      site[path]?.[requests.filter((requested) => requested === path).length] ?? site[path]?.at(-1) ?? 404;
    requests.push(path);
    if (typeof scripted === "number") response.writeHead(scripted).end();
    else if (typeof scripted === "object") response.end(scripted);
    else if (scripted !== "silence")
      response
        .writeHead(200, { "content-length": 1000 })
        .write("the beginning", () => scripted === "cut" && response.destroy());
  });
  server.listen(0, "127.0.0.1", () =>
    parentPort?.postMessage(`http://127.0.0.1:${String((server.address() as AddressInfo).port)}`, []),
  );
}

if (!isMainThread) serve(workerData as Site);
