/** The prefix byte that identifies each RESP type. */
export enum Mark {
  Simple = 0x2b, // +
  Error = 0x2d, // -
  Integer = 0x3a, // :
  Bulk = 0x24, // $
  Array = 0x2a, // *
  Null = 0x5f, // _
  Boolean = 0x23, // #
  Double = 0x2c, // ,
  BigNumber = 0x28, // (
  Verbatim = 0x3d, // =
  Map = 0x25, // %
  Set = 0x7e, // ~
  Attribute = 0x7c, // |
}

/** Other characters of replies, formats and JSON. */
export enum Char {
  True = 0x74, // t
  False = 0x66, // f
  Minus = 0x2d,
  Zero = 0x30,
  Colon = 0x3a,
  Space = 0x20,
  Return = 0x0d,
  Newline = 0x0a,
  Tab = 0x09,
  Plus = 0x2b,
  Point = 0x2e,
  Comma = 0x2c,
  Percent = 0x25,
  Quote = 0x22,
  Slash = 0x2f,
  Backslash = 0x5c,
  OpenBracket = 0x5b,
  CloseBracket = 0x5d,
  OpenBrace = 0x7b,
  CloseBrace = 0x7d,
}
