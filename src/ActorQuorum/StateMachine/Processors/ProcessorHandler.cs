namespace ActorQuorum.Processors;

/// <summary>
/// Executes a user-defined command (docs/dotnet/store.md).
/// </summary>
/// <remarks>
/// Every node runs the handler at the same position in the log, so it must be deterministic and depend only on the store and the payload.
/// It must not use the clock, random numbers, environment variables, the current culture, configuration, I/O, hash table iteration order
/// or other threads. It must not keep state outside the store.
/// </remarks>
/// <param name="store">The key-value store. Reads see this command's own writes. Do not use it after the handler has returned.</param>
/// <param name="payload">The payload from the caller.</param>
/// <returns>The result for the caller.</returns>
public delegate Bytes ProcessorHandler(ProcessorTransaction store, Bytes payload);
