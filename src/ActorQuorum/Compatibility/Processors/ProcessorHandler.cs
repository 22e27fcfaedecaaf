namespace ActorQuorum.StateMachines.Processors;

/// <summary>
/// Executes a user-defined command atomically against the store, and returns its result. This type remains for compatibility with its
/// former namespace.
/// </summary>
[Obsolete("Use ActorQuorum.Processors.ProcessorHandler.", DiagnosticId = Obsoletion.Id)]
public delegate Bytes ProcessorHandler(ProcessorTransaction store, Bytes payload);
