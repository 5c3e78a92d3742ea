/**
 * A trim blocks the event loop for up to 0.3 ms for each MiB that it returns, and glibc cannot trim in parts. A process
 * with more memory outside V8 therefore keeps its freed blocks, and reuses them.
 */
export const MAX_TRIMMED_BYTES = 384 * 1024 * 1024;

let trim: (() => void) | undefined;

/**
 * Gives the free pages of glibc's heap back to the kernel. By itself, glibc returns only the end of its heap. Does
 * nothing if the C library has no such function, or Node cannot call it.
 */
export function mallocTrim(): void {
  (trim ??= load())();
}

function load(): () => void {
  try {
    const signature = { arguments: ["u64"], return: "i32" } as const;
    const { functions } = process.getBuiltinModule("node:ffi").dlopen(null, { malloc_trim: signature });
    return () => void functions.malloc_trim(0n);
  } catch {
    return () => undefined;
  }
}
