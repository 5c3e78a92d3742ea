/** The volumes that a failover in place keeps. */
export interface Promotion {
  /** The member that becomes the seed. */
  readonly ordinal: number;
  /** The member whose volume stays until a second member has the data. */
  readonly keptOrdinal?: number;
  /** The ordinals whose volumes have no write that the seed lacks. */
  readonly compared: readonly number[];
}
