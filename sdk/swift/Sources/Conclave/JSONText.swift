extension JSONValue: CustomStringConvertible {
  /// Parses JSON text. Throws `badRequest` with the offset of the first mistake.
  public init(parsing text: String) throws {
    var text = text
    self = try text.withUTF8 { bytes in
      var parser = Parser(bytes: bytes, count: bytes.count)
      let value = try parser.value(depth: 0)
      guard parser.peek() == nil else { throw parser.failure("unexpected text after the value") }
      return value
    }
  }

  /// The value as compact JSON text.
  public var description: String { text(replacingSurrogates: false) }

  func text(replacingSurrogates: Bool) -> String {
    var output = Bytes()
    write(to: &output, replacingSurrogates)
    return String(decoding: output, as: UTF8.self)
  }

  private func write(to output: inout Bytes, _ replacing: Bool) {
    switch storage {
    case .null: output += "null".utf8
    case .bool(let value): output += String(value).utf8
    case .number(let text): output += text.utf8
    case .string(let bytes): Self.write(bytes, to: &output, replacing)
    case .array(let items):
      output += "[".utf8
      for (index, item) in items.enumerated() {
        if index > 0 { output += ",".utf8 }
        item.write(to: &output, replacing)
      }
      output += "]".utf8
    case .object(let fields):
      output += "{".utf8
      for (index, field) in fields.enumerated() {
        if index > 0 { output += ",".utf8 }
        Self.write(field.name, to: &output, replacing)
        output += ":".utf8
        field.value.write(to: &output, replacing)
      }
      output += "}".utf8
    }
  }

  private static func write(_ string: Bytes, to output: inout Bytes, _ replacing: Bool) {
    output.append(quote)
    string.withUnsafeBufferPointer { bytes in
      let count = bytes.count
      var (start, index) = (0, 0)
      while index < count {
        let byte = bytes[index]
        let isSurrogate = byte == 0xED && bytes[index + 1] >= 0xA0
        guard isSurrogate || byte < 0x20 || byte == quote || byte == backslash else {
          index += 1
          continue
        }
        output += bytes[start..<index]
        if isSurrogate {
          let unit = 0xD000 | Int(bytes[index + 1] & 0x3F) << 6 | Int(bytes[index + 2] & 0x3F)
          output += "\\u\(String(replacing ? 0xFFFD : unit, radix: 16))".utf8
        } else if let letter = escapes.first(where: { $0.value == byte })?.key {
          output += [backslash, letter]
        } else {
          output += "\\u00\(byte < 0x10 ? "0" : "")\(String(byte, radix: 16))".utf8
        }
        index += isSurrogate ? 3 : 1
        start = index
      }
      output += bytes[start...]
    }
    output.append(quote)
  }
}

private let quote = UInt8(ascii: "\"")
private let backslash = UInt8(ascii: "\\")
/// The letter after a backslash, and the byte that it stands for.
private let escapes = Dictionary(uniqueKeysWithValues: zip("\"\\/bfnrt".utf8, "\"\\/\u{8}\u{C}\n\r\t".utf8))

/// A parser for RFC 8259. Foundation's parsers refuse lone surrogates and round numbers.
private struct Parser {
  /// Deeper than the servers allow, and shallow enough for a small stack.
  static let maxDepth = 200

  let bytes: UnsafeBufferPointer<UInt8>
  let count: Int
  var index = 0

  func failure(_ reason: String) -> ConclaveError {
    ConclaveError(.badRequest, "invalid JSON at byte \(index): \(reason)")
  }

  /// Skips white space, and returns the next byte.
  mutating func peek() -> UInt8? {
    while index < count {
      let byte = bytes[index]
      if byte != 0x20 && byte != 0x0A && byte != 0x0D && byte != 0x09 { return byte }
      index += 1
    }
    return nil
  }

  mutating func value(depth: Int) throws -> JSONValue {
    guard depth <= Self.maxDepth else { throw failure("nested too deeply") }
    if peek() == quote { return JSONValue(storage: .string(try string())) }
    if take("{") {
      var fields: [JSONValue.Field] = []
      try list(until: "}") { parser in
        let name = try parser.string()
        guard parser.peek() != nil, parser.take(":") else { throw parser.failure("expected a colon") }
        fields.append((name, try parser.value(depth: depth + 1)))
      }
      return JSONValue(storage: .object(fields))
    }
    if take("[") {
      var items: [JSONValue] = []
      try list(until: "]") { items.append(try $0.value(depth: depth + 1)) }
      return JSONValue(items)
    }
    if take("true") { return true }
    if take("false") { return false }
    return take("null") ? .null : try number()
  }

  private mutating func take(_ word: StaticString) -> Bool {
    let length = word.utf8CodeUnitCount
    var matched = 0
    while matched < length, index + matched < count, bytes[index + matched] == word.utf8Start[matched] { matched += 1 }
    if matched == length { index += length }
    return matched == length
  }

  private mutating func list(until end: StaticString, item: (inout Parser) throws -> Void) throws {
    if peek() != nil && take(end) { return }
    repeat { try item(&self) } while peek() != nil && take(",")
    guard take(end) else { throw failure("expected a comma or \(end)") }
  }

  private mutating func number() throws -> JSONValue {
    let start = index
    _ = take("-")
    if !take("0") { try digits() }
    if take(".") { try digits() }
    if take("e") || take("E") {
      _ = take("+") || take("-")
      try digits()
    }
    return JSONValue(storage: .number(String(decoding: slice(from: start), as: UTF8.self)))
  }

  private mutating func digits() throws {
    let start = index
    while index < count, bytes[index] >= 0x30, bytes[index] <= 0x39 { index += 1 }
    if index == start { throw failure("expected a value") }
  }

  private func slice(from start: Int) -> UnsafeBufferPointer<UInt8> {
    UnsafeBufferPointer(rebasing: bytes[start..<index])
  }

  private mutating func string() throws -> JSONValue.Bytes {
    guard peek() != nil, take("\"") else { throw failure("expected a string") }
    var result = JSONValue.Bytes()
    while true {
      let start = index
      while index < count {
        let byte = bytes[index]
        if byte < 0x20 || byte == quote || byte == backslash { break }
        index += 1
      }
      result += slice(from: start)
      if take("\"") { return result }
      if take("\\u") {
        result += try unicodeEscape()
      } else if take("\\"), index < count, let byte = escapes[bytes[index]] {
        result.append(byte)
        index += 1
      } else {
        throw failure("invalid or unterminated string")
      }
    }
  }

  private mutating func unicodeEscape() throws -> JSONValue.Bytes {
    var code = try codeUnit()
    let afterFirst = index
    if code & 0xFC00 == 0xD800, take("\\u") {
      let low = try codeUnit()
      if low & 0xFC00 == 0xDC00 { code = 0x10000 + ((code & 0x3FF) << 10) + (low & 0x3FF) } else { index = afterFirst }
    }
    if let scalar = Unicode.Scalar(code) { return Array(String(scalar).utf8) }
    return [0xED, 0x80 | UInt8((code >> 6) & 0x3F), 0x80 | UInt8(code & 0x3F)]
  }

  private mutating func codeUnit() throws -> UInt32 {
    var unit: UInt32 = 0
    for _ in 0..<4 {
      guard index < count, let digit = Character(Unicode.Scalar(bytes[index])).hexDigitValue else {
        throw failure("expected four hexadecimal digits")
      }
      unit = unit << 4 | UInt32(digit)
      index += 1
    }
    return unit
  }
}
