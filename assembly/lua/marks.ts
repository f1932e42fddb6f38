/** The first bytes of RESP's types. */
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

/** Other characters of replies. */
export enum Char {
  True = 0x74, // t
  False = 0x66, // f
  Minus = 0x2d,
  Zero = 0x30,
  Colon = 0x3a,
  Space = 0x20,
  Return = 0x0d,
  Newline = 0x0a,
}
