namespace ActorQuorum.StateMachines.Processors;

/// <summary>Thrown by a handler to refuse a command.</summary>
[Obsolete("Use ActorQuorum.Processors.ProcessorException.", DiagnosticId = Obsoletion.Id)]
public sealed class ProcessorException(string message, Exception? innerException = null)
    : ActorQuorum.Processors.ProcessorException(message, innerException);
