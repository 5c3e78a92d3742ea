/** V8 starts a major collection once buffers have grown by this much since the last one. */
const TRIGGER_BYTES = 64 * 1024 * 1024;

/**
 * Starts an incremental major collection if the caller has dropped many bytes of old buffers. An idle process would
 * otherwise keep them. `gc` would block the event loop for the whole collection, so this function allocates a buffer
 * that passes V8's trigger instead. The buffer's pages are never touched, so they take no memory.
 */
export function collectDropped(bytes: number): void {
  if (bytes >= TRIGGER_BYTES) Buffer.allocUnsafeSlow(TRIGGER_BYTES + 1024 * 1024);
}
