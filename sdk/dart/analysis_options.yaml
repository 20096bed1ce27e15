# The lints are listed here, because including package:lints would need the package registry.
formatter:
  page_width: 120

analyzer:
  language:
    strict-casts: true
    strict-inference: true
    strict-raw-types: true

linter:
  rules:
    - always_declare_return_types
    - annotate_overrides
    - avoid_relative_lib_imports
    - await_only_futures
    - camel_case_types
    - comment_references
    - directives_ordering
    - hash_and_equals
    - implementation_imports
    - non_constant_identifier_names
    - only_throw_errors
    - prefer_final_fields
    - prefer_final_locals
    - prefer_single_quotes
    - type_annotate_public_apis
    - unawaited_futures
    - unnecessary_this
    - unrelated_type_equality_checks
    - use_rethrow_when_possible
