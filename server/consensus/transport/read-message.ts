import type { IncomingMessage } from "node:http";

/**
 * Reads the whole body of a request or a response. If it exceeds the limit, resolves with undefined at once, and
 * discards the rest. Rejects if it is truncated. It uses events, because an async iterator is expensive for small calls.
 */
export function readMessage(message: IncomingMessage, limitBytes: number): Promise<Buffer | undefined> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const onClose = (): void => {
      if (!message.readableEnded) reject(new Error("the connection closed before the end of the body"));
    };
    if (message.destroyed) return onClose();
    message.on("data", (chunk: Buffer) => {
      length += chunk.length;
      if (length <= limitBytes) chunks.push(chunk);
      else resolve(undefined);
    });
    message.on("end", () => resolve(Buffer.concat(chunks)));
    message.on("error", reject);
    message.on("close", onClose);
  });
}
