/**
 * Keeps SCAN cursors below 2^31 in the middle of a slot, for a spread client of a single shard. The connection remembers the
 * position and its fingerprint, and the client gets a cursor with a random ticket in the place of the fingerprint.
 * That cursor has no position, so any other connection, on a node of any release, begins the slot again.
 */

import { scanTicketsMax } from "../../base/limits.ts";
import { type Cursor, cursorText, fingerprintMax } from "./scan-cursor.ts";

export class ScanTickets {
  /** The full cursors by the text that the client has got, oldest first. */
  private readonly cursors = new Map<string, Cursor>();

  /** Returns a short cursor that stands for this one. */
  issue(cursor: Cursor): Cursor {
    const { cursors } = this;
    const ticket = { ...cursor, position: 0n };
    ticket.fingerprint = Math.floor(Math.random() * fingerprintMax);
    do ticket.fingerprint = (ticket.fingerprint % fingerprintMax) + 1;
    while (cursors.has(cursorText(ticket)));
    cursors.set(cursorText(ticket), cursor);
    const [oldest = ""] = cursors.keys();
    if (cursors.size > scanTicketsMax) cursors.delete(oldest);
    return ticket;
  }

  /** Returns the cursor that a ticket stands for, or undefined if this connection has no such ticket. */
  find(ticket: Cursor): Cursor | undefined {
    return this.cursors.get(cursorText(ticket));
  }

  /** Used tickets are dropped, so that a fast walk does not push out the ticket of a slow one. */
  drop(ticket: Cursor): void {
    this.cursors.delete(cursorText(ticket));
  }
}
