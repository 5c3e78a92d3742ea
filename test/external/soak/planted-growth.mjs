/**
 * Preloaded into a process under test, to show that the soak test can fail. With `?fault=leak`, the process keeps every
 * socket that it has closed. With `?fault=file`, a member appends a line to a file in its data directory each second.
 */
import { appendFile } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { isMainThread } from "node:worker_threads";

const fault = new URL(import.meta.url).searchParams.get("fault");
const dataDirIndex = process.argv.indexOf("--data-dir") + 1;

if (fault === "leak") {
  const closed = new Set();
  Socket.prototype.destroy = new Proxy(Socket.prototype.destroy, {
    apply(destroy, socket, args) {
      closed.add(socket);
      return Reflect.apply(destroy, socket, args);
    },
  });
} else if (isMainThread && dataDirIndex > 0) {
  const path = join(process.argv[dataDirIndex], "member", "planted");
  // The write fails until the member has created the folder.
  setInterval(() => appendFile(path, `${new Date().toISOString().padEnd(199)}\n`, () => {}), 1000).unref();
}
