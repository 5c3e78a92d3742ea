import type { ByteString } from "../../lib/base/byte-string.ts";
import { Activity } from "./activity.ts";
import { keyText } from "./key-text.ts";
import type { Limits } from "./policy.ts";

/** The limits, the usage and the traffic of one prefix or one user. */
export class Account {
  /** The name of the label that identifies the account in the metrics. */
  readonly scope: "prefix" | "user";
  /** The user's name, or the prefix as text. It is unique within the scope. */
  readonly name: string;
  /** The prefix. It is empty for a user. */
  readonly prefix: ByteString;
  /** The number of keys that currently exist under the prefix. */
  keys = 0;
  /** The total `payloadBytes` of those keys. */
  bytes = 0;
  activity: Activity;

  private constructor(scope: "prefix" | "user", name: string, prefix: ByteString, limits: Limits) {
    this.scope = scope;
    this.name = name;
    this.prefix = prefix;
    this.activity = new Activity(limits);
  }

  get limits(): Limits {
    return this.activity.limits;
  }

  static forPrefix(prefix: ByteString, limits: Limits): Account {
    return new Account("prefix", keyText(prefix), prefix, limits);
  }

  static forUser(user: string, limits: Limits): Account {
    return new Account("user", user, "", limits);
  }
}
