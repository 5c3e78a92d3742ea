import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFile, stat } from "node:fs/promises";
import { messageOf } from "../../lib/base/message-of.ts";
import { accepted, rejected, type Parsed } from "../config/parsed.ts";
import type { Policy } from "../../state/policy/policy.ts";
import type { FileState } from "./file-stability.ts";
import { startWorker } from "../../lib/threads/start-worker.ts";

/** The maximum size of a policy file, which equals that of a ConfigMap. */
const MAX_FILE_BYTES = 1024 * 1024;
const MAX_DECODE_MS = 60_000;

/** A valid policy file. */
export interface PolicyFile {
  readonly policy: Policy;
  /** The SHA-256 of the file's bytes, in hexadecimal. */
  readonly checksum: string;
}

/** Reads and validates a policy file. */
export async function readPolicyFile(path: string): Promise<Parsed<PolicyFile>> {
  try {
    const stats = await stat(path);
    if (!stats.isFile()) return rejected("it is not a regular file");
    if (stats.size > MAX_FILE_BYTES) return rejected(`it has ${String(stats.size)} bytes, but the maximum is 1 MiB`);
    const bytes = await readFile(path);
    const decoded = await decodeInThread(bytes);
    const checksum = createHash("sha256").update(bytes).digest("hex");
    return decoded.ok ? accepted({ policy: decoded.value, checksum }) : decoded;
  } catch (error) {
    return rejected(messageOf(error));
  }
}

/** Examines a file. It follows symbolic links, through which the kubelet updates a mounted ConfigMap. */
export async function fileState(path: string): Promise<FileState> {
  try {
    const { dev, ino, size, mtimeNs, ctimeNs } = await stat(path, { bigint: true });
    return { version: [dev, ino, size, mtimeNs, ctimeNs].join(":"), inode: ino, sizeBytes: Number(size) };
  } catch (error) {
    return { version: messageOf(error) };
  }
}

async function decodeInThread(bytes: Uint8Array): Promise<Parsed<Policy>> {
  const worker = startWorker("decode-policy-worker", { workerData: bytes });
  try {
    const [decoded] = (await once(worker, "message", { signal: AbortSignal.timeout(MAX_DECODE_MS) })) as unknown[];
    return decoded as Parsed<Policy>;
  } finally {
    void worker.terminate();
  }
}
