/** Lists the pods that `spec.recovery.insteadOf` names. */
export function givenUpPods(insteadOf: string | undefined): readonly string[] {
  return insteadOf?.match(/[^\s,]+/g) ?? [];
}
