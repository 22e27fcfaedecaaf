# The former names of types and members only keep old programs working.
apiRules:
  - exclude:
      hasAttribute:
        uid: System.ObsoleteAttribute
