/** What a check finds on a host. */
export interface Finding {
  what: string;
  remedy: string;
}
