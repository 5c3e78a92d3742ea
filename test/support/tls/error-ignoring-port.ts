import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { onTestFinished } from "vitest";
import { ServerTls, type TlsFiles } from "#/server/security/tls/tls-files.ts";
import { silentLogger } from "../network/peer-member.ts";

/**
 * Opens a TLS port whose server takes no action on socket errors. `closeErrors` holds the first error of each
 * connection that was closed.
 */
export async function errorIgnoringPort(
  files: TlsFiles,
): Promise<{ readonly port: number; readonly closeErrors: readonly string[] }> {
  const tls = new ServerTls(files, silentLogger);
  const closeErrors: string[] = [];
  const server = createServer((plain) => {
    const socket = tls.accept(plain, [], () => Promise.resolve()).resume();
    socket.once("secure", () => socket.write("hello"));
    socket.once("error", ({ message }: Error) => socket.once("close", () => closeErrors.push(message)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, closeErrors };
}
