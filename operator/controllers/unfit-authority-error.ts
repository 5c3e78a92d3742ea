/** The authority that the spec names is not to be had, or cannot be the cluster's. */
export class UnfitAuthorityError extends Error {
  override readonly name = "UnfitAuthorityError";
}
