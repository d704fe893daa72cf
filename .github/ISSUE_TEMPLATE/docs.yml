---
name: Documentation problem
description: A page is wrong, unclear or missing.
labels: [documentation]
body:
  - type: input
    id: page
    attributes: {label: "Which page?", description: "Its URL or path, with the heading; or where you looked"}
    validations: {required: true}
  - type: textarea
    id: problem
    attributes:
      label: What is wrong or missing?
      description: Say what you wanted to do. If an example failed, include its output, without keys and passwords.
    validations: {required: true}
  - type: input
    id: version
    attributes: {label: Version, description: Output of `warren --version`}
