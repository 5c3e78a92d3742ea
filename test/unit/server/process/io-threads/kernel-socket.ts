import { Duplex } from "node:stream";

/** A socket whose kernel accepts only as much output as the test allows. It has the counters of Node's handle. */
export class KernelSocket extends Duplex {
  /** The chunks that the socket has passed to the kernel, and copies of those that the kernel has accepted whole. */
  readonly offered = [];
  readonly accepted = [];
  readonly #handle = { bytesWritten: 0, writeQueueSize: 0 };
  #spaceBytes;
  #onWritten;

  constructor(spaceBytes = 0) {
    super({ allowHalfOpen: false });
    this.#spaceBytes = spaceBytes;
    Object.assign(this, { _handle: this.#handle });
  }

  /** Makes space for this much more output, as a client does when it reads. */
  accept(bytes) {
    const count = Math.min(this.#spaceBytes + bytes, this.#handle.writeQueueSize);
    this.#spaceBytes += bytes - count;
    this.#handle.writeQueueSize -= count;
    if (count === 0 || this.#handle.writeQueueSize > 0) return;
    this.accepted.push(Buffer.from(this.offered.at(-1)));
    this.#finishWrite();
  }

  _read() {}

  _write(chunk, _encoding, callback) {
    this.offered.push(chunk);
    this.#handle.bytesWritten += chunk.length;
    this.#handle.writeQueueSize = chunk.length;
    this.#onWritten = callback;
    this.accept(0);
  }

  _destroy(error, callback) {
    this.#finishWrite(new Error("the write was canceled"));
    callback(error);
  }

  #finishWrite(error?) {
    const onWritten = this.#onWritten;
    this.#onWritten = undefined;
    onWritten?.(error);
  }
}
