import { randomBytes, timingSafeEqual } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import type { NodeId } from "../../lib/base/ids.ts";
import { getHeader } from "./network-identity.ts";

/** Holds the sender's ticket in a stream request, and the tickets that it has received in a request for a record. */
export const TICKET_HEADER = "X-Kvorum-Ticket";

const TICKET_BYTES = 16;
const TICKET = new RegExp(`^[0-9a-f]{${String(2 * TICKET_BYTES)}}$`);

/**
 * Restricts stored records to members, also on a port without TLS. Each process has a random ticket, which it sends only
 * in the stream requests that it makes to its members' peer URLs. A caller that has the ticket listens at such a URL.
 */
export class RecordTickets {
  readonly own = randomBytes(TICKET_BYTES).toString("hex");
  readonly #received = new Map<NodeId, string>();

  /** The value of the header in a request for a record. Members may share a URL, so it lists every ticket. */
  get received(): string {
    return [...this.#received.values()].join(" ");
  }

  /** Call it when a member's stream request has been accepted. */
  onStream(member: NodeId, headers: IncomingHttpHeaders): void {
    const [ticket] = ticketsIn(headers);
    if (ticket !== undefined) this.#received.set(member, ticket);
  }

  forget(member: NodeId): void {
    this.#received.delete(member);
  }

  /** Checks whether a request has this process's ticket. */
  admits(headers: IncomingHttpHeaders): boolean {
    return ticketsIn(headers).some((ticket) => timingSafeEqual(Buffer.from(ticket), Buffer.from(this.own)));
  }
}

function ticketsIn(headers: IncomingHttpHeaders): readonly string[] {
  return (getHeader(headers, TICKET_HEADER) ?? "").split(" ").filter((text) => TICKET.test(text));
}
