/**
 * Returns a function that gives the free pages of glibc's heap back to the kernel. By itself, glibc returns only the end
 * of its heap. Returns undefined if the C library has no such function, or Node cannot call it.
 */
export function loadMallocTrim(): (() => void) | undefined {
  try {
    const signature = { arguments: ["u64"], return: "i32" } as const;
    const { functions } = process.getBuiltinModule("node:ffi").dlopen(null, { malloc_trim: signature });
    return () => void functions.malloc_trim(0n);
  } catch {
    return undefined;
  }
}
