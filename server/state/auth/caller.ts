/** The user who made a request, and the revision of the auth store at which that user was authenticated. */
export interface Caller {
  readonly username: string;
  /** 0 if the caller is not authenticated. */
  readonly revision: number;
}

/** The caller of a request that has no credentials. */
export const ANONYMOUS_CALLER: Caller = { username: "", revision: 0 };
