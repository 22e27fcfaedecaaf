namespace ActorQuorum.StateMachines.Processors;

/// <summary>Executes a user-defined command.</summary>
[Obsolete("Use ActorQuorum.Processors.ProcessorHandler.", DiagnosticId = Obsoletion.Id)]
public delegate Bytes ProcessorHandler(ProcessorTransaction store, Bytes payload);
