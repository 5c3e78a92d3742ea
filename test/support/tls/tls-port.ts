import { readFileSync } from "node:fs";
import type { TlsOptions, TLSSocket } from "node:tls";
import { onTestFinished } from "vitest";
import { SharedListener } from "#/server/api/grpc/listener/shared-listener.ts";
import { ServerTls, type TlsConnect, type TlsFiles } from "#/server/security/tls/tls-files.ts";
import { SocketAccounts } from "#/server/api/grpc/listener/socket-accounts.ts";
import { IoThread } from "#/server/process/io-threads/io-thread.ts";
import type { CertificateFiles } from "./certificates.ts";
import { silentLogger } from "../network/peer-member.ts";
import { strictGuard } from "../harness/strict-guard.ts";

const HELLO_RESPONSE = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello";
const onBug = (cause: unknown) => strictGuard.onBug(new Error("the I/O thread has a bug", { cause }));

/**
 * Opens a member's TLS port that responds to every request with "hello". `rejections` collects the error message of
 * each rejected connection.
 */
export async function listenTls(
  files: TlsFiles | ServerTls,
  onAbandoned?: () => void,
): Promise<{ readonly port: number; readonly rejections: string[] }> {
  const rejections: string[] = [];
  const tls = files instanceof ServerTls ? files : new ServerTls(files, silentLogger);
  const onRejected = (error: Error) => rejections.push(error.message);
  const options = { tls, accounts: new SocketAccounts(), guard: { recordBug: onBug }, onRejected, onFatal: onBug };
  const thread = process.env["KVORUM_IO_THREADS"] ? new IoThread({ ...options, name: "io-0" }) : undefined;
  const listener = new SharedListener(
    {
      guard: strictGuard,
      http1: (socket) => socket.end(HELLO_RESPONSE),
      http2: (socket) => socket.destroy(),
      onRejected,
      ...(onAbandoned && { onAbandoned }),
    },
    tls,
    { delegate: thread && ((socket) => thread.delegate(socket, "tls")) },
  );
  await listener.listen({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => {
    listener.stopAccepting();
    listener.destroyConnections();
  });
  return { port: listener.port(), rejections };
}

/**
 * Sends a request and returns the common name in the server's certificate. Rejects unless the server responds with
 * "hello".
 */
export function requestOverTls(port: number, connect: TlsConnect, servername?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket: TLSSocket = connect({ port, host: "127.0.0.1", ...(servername !== undefined && { servername }) });
    let [text, commonName] = ["", ""];
    socket.on("secureConnect", () => {
      if (socket.destroyed) return;
      commonName = String(socket.getPeerCertificate().subject?.CN);
      socket.write("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
    });
    socket.on("data", (chunk: Buffer) => (text += chunk.toString()));
    socket.on("error", reject);
    // With TLS 1.3, a client learns only after its handshake that the server rejected its certificate.
    socket.on("close", () =>
      text.endsWith("hello") ? resolve(commonName) : reject(new Error("the server closed the connection")),
    );
  });
}

/** Returns the options with which a plain Node TLS server presents the certificate. */
export function serverOptions({ certFile, keyFile }: CertificateFiles): TlsOptions {
  return { cert: readFileSync(certFile), key: readFileSync(keyFile) };
}
