var __defProp = Object.defineProperty;
var __defNormalProp = (obj, key, value) => key in obj ? __defProp(obj, key, { enumerable: true, configurable: true, writable: true, value }) : obj[key] = value;
var __publicField = (obj, key, value) => __defNormalProp(obj, typeof key !== "symbol" ? key + "" : key, value);

// src/options.ts
function checkOptions(call, options, known) {
  const refuse = (why) => new TypeError(`${call}: ${why}; its options are: ${known.join(", ")}`);
  if (options === void 0) return;
  if (typeof options !== "object" || !options || Array.isArray(options)) throw refuse("the options must be an object");
  for (const name of Object.keys(options)) if (!known.includes(name)) throw refuse(`there is no option "${name}"`);
}

export {
  __publicField,
  checkOptions
};
