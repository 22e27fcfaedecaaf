using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Processors;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// The processors (user-defined command handlers) that are registered on a node, by name. They cannot change while the node runs.
/// </summary>
/// <param name="handlers">The handlers by name.</param>
/// <param name="onFailed">Called when a handler fails, with its name, the index of the command and the exception.</param>
internal sealed class ProcessorSet(
    IEnumerable<KeyValuePair<string, ProcessorHandler>> handlers, Action<string, long, Exception>? onFailed = null)
{
    /// <summary>The maximum number of processors per node. It keeps the list of their names within 16 KiB.</summary>
    public const int MaxCount = 256;

    private readonly FrozenDictionary<string, ProcessorHandler> _handlers = handlers.ToFrozenDictionary(StringComparer.Ordinal);

    public static ProcessorSet None { get; } = new([]);

    /// <summary>
    /// Called with the processor's name and the log index when a command that was logged below feature level 11 has read a range that was
    /// cut off at <see cref="ProcessorTransaction.LegacyRangeLimit"/>.
    /// </summary>
    public Action<string, long> OnRangeTruncated { get; init; } = static (_, _) => { };

    /// <summary>The names, in ordinal order.</summary>
    public ImmutableArray<string> Names { get; } = [.. handlers.Select(handler => handler.Key).Order(StringComparer.Ordinal)];

    /// <summary>Whether a list of processor names, which must be in ordinal order, contains a name.</summary>
    public static bool Contains(ImmutableArray<string> names, string name) => names.BinarySearch(name, StringComparer.Ordinal) >= 0;

    public bool TryFind(string name, [NotNullWhen(true)] out ProcessorHandler? handler) => _handlers.TryGetValue(name, out handler);

    public ProcessorSet WithFailureCallback(Action<string, long, Exception> callback) => new(_handlers, callback);

    public void ReportFailure(string name, long index, Exception cause) => onFailed?.Invoke(name, index, cause);
}
