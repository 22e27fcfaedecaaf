namespace ActorQuorum.Roles;

/// <summary>Thrown at startup if a role script cannot be run.</summary>
internal sealed class UnusableScriptException(string message) : IOException(message);
