/** The position of a value in a policy, such as `["limits", 3, "bytes"]`. */
export type PolicyPath = readonly (string | number)[];

/** A mistake in a policy. The message starts with the path of the wrong value, such as `limits[3].bytes`. */
export class PolicyError extends Error {
  override readonly name = "PolicyError";
  readonly path: PolicyPath;

  constructor(path: PolicyPath, problem: string) {
    super(`${pathText(path)} ${problem}`);
    this.path = path;
  }
}

function pathText(path: PolicyPath): string {
  const text = path.map((step) => (typeof step === "number" ? `[${String(step)}]` : `.${step}`)).join("");
  return text.slice(1) || "the policy";
}
