namespace ActorQuorum.Processors;

/// <summary>
/// Executes a user-defined command (docs/dotnet/processors.md).
/// </summary>
/// <remarks>
/// The leader runs the handler, and the log stores its writes and its result. The other members call it in the background, and report a
/// different outcome as a problem. They can skip calls, and a restart does not repeat them, so keep all state in the store. A handler can
/// run more than once for a command, but only one outcome counts.
/// </remarks>
/// <param name="store">The key-value store. Reads see this command's own writes. Do not use it after the handler has returned.</param>
/// <param name="payload">The payload from the caller.</param>
/// <returns>The result for the caller.</returns>
public delegate Bytes ProcessorHandler(ProcessorTransaction store, Bytes payload);
