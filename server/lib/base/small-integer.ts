/**
 * Returns the same integer in V8's small-integer representation, if it fits. A number read from a Float64Array has the
 * floating-point representation, which needs a heap object wherever it is stored.
 */
export function toSmallInteger(number: number): number {
  const small = number | 0;
  return small === number ? small : number;
}
