namespace ActorQuorum.StateMachines.Processors;

/// <summary>
/// Thrown by a processor (an application's command handler) to reject a command. This type remains for compatibility with its former
/// namespace.
/// </summary>
[Obsolete("Use ActorQuorum.Processors.ProcessorException.", DiagnosticId = Obsoletion.Id)]
public sealed class ProcessorException(string message, Exception? innerException = null)
    : ActorQuorum.Processors.ProcessorException(message, innerException);
