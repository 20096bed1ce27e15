import Conclave
import XCTest

final class JSONValueTests: XCTestCase {
  func testTextSurvivesUnchanged() throws {
    let texts = [
      "[12345678901234567891,1.50,-0,1e-7,1E+400]", #"["\ud83d","\ude00 😀","\ud83d\ud83d","\"\\\n\u0000"]"#,
      "{\"\u{e9}\":1,\"e\u{301}\":2,\"\":[null,true,false,{},[]]}",
    ]
    for text in texts { XCTAssertEqual(Array(try JSONValue(parsing: text).description.utf8), Array(text.utf8)) }
    XCTAssertEqual(try JSONValue(parsing: #" [ "\ud83d\ude00" , "\/" ] "#), ["😀", "/"])
    XCTAssertEqual(try JSONValue(parsing: #""a\ud83d""#).decode(as: String.self), "a\u{FFFD}")
    XCTAssertEqual(try JSONValue(parsing: texts[2])["\u{e9}"], 1)
  }

  func testInvalidTextIsRefused() async {
    let texts = [
      "", "{", "[1,]", "{\"a\"}", "{\"a\":1,}", "01", "1.", "-", "1e", "NaN", "tru", "1 2", "\"a", "\"\\", "\"\\x\"",
      "\"\\u12\"", "\"\n\"", String(repeating: "[", count: 100_000),
    ]
    for text in texts { await assertThrows(.badRequest, "invalid JSON") { _ = try JSONValue(parsing: text) } }
  }

  func testEqualityIsThatOfJSON() throws {
    XCTAssertEqual(try JSONValue(parsing: #"{"a":1.50,"b":1e2,"c":-0.0}"#), ["c": 0, "b": 100, "a": 1.5])
    XCTAssertNotEqual(try JSONValue(parsing: "9007199254740993"), try JSONValue(parsing: "9007199254740992"))
    XCTAssertNotEqual(JSONValue("\u{e9}"), JSONValue("e\u{301}"))
    XCTAssertEqual(try JSONValue(parsing: "1e2").int, 100)
    XCTAssertNil(try JSONValue(parsing: "1.00000000000000000001").int)
  }

  func testItNestsInCodableTypes() throws {
    let nested: [String: JSONValue] = ["a": [1, 2.5, "x", true, .null, ["b": 9_007_199_254_740_993]]]
    XCTAssertEqual(try JSONValue(encoding: nested).decode(as: [String: JSONValue].self), nested)
    XCTAssertThrowsError(try JSONValue(encoding: [JSONValue(parsing: "3.14159265358979323846")]))
  }
}
