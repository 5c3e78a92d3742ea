/**
 * Turns the globals of the request path into plain properties. Node defines them with getters, which optimized code
 * must look up and call at each use.
 */
export function makeGlobalsPlain(): void {
  for (const name of ["performance", "Buffer", "process"] as const)
    Object.defineProperty(globalThis, name, { value: globalThis[name], writable: true, configurable: true });
}
