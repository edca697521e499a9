/** What a check finds on a host. */
export interface Finding {
  what: string;
  remedy: string;
  /** No VM depends on it, so it is a warning even if the site requires the check. */
  onlyWarns?: boolean;
}
