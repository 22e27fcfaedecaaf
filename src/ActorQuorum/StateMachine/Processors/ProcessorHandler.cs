namespace ActorQuorum.Processors;

/// <summary>
/// Implements a processor: a user-defined command that reads and writes the key-value store atomically (docs/dotnet/processors.md).
/// </summary>
/// <remarks>
/// The leader runs the handler, and the log stores its writes and its result. The other members call it in the background, and report a
/// problem if their outcome differs. They can skip calls, and a restart does not replay them, so keep all state in the store. A handler can
/// run more than once for a command, but only one outcome takes effect. Throw <see cref="ProcessorException"/> to reject the command.
/// </remarks>
/// <param name="store">The key-value store. Reads see this command's own writes. Do not use it after the handler has returned.</param>
/// <param name="payload">The payload from the caller.</param>
/// <returns>The result for the caller.</returns>
public delegate Bytes ProcessorHandler(ProcessorTransaction store, Bytes payload);
