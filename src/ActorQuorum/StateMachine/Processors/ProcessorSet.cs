using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using ActorQuorum.Processors;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>The processors of a node, by name. They cannot change while the node runs.</summary>
/// <param name="handlers">The handlers by name.</param>
/// <param name="onFailed">Called when a handler fails, with its name, the index of the command and the exception.</param>
internal sealed class ProcessorSet(
    IEnumerable<KeyValuePair<string, ProcessorHandler>> handlers, Action<string, long, Exception>? onFailed = null)
{
    /// <summary>The maximum number of processors per node. It keeps the list of their names within 16 KiB.</summary>
    public const int MaxCount = 256;

    private readonly FrozenDictionary<string, ProcessorHandler> _handlers = handlers.ToFrozenDictionary(StringComparer.Ordinal);

    public static ProcessorSet None { get; } = new([]);

    /// <summary>Called with the processor's name and the log index when a command without an outcome has read a truncated range.</summary>
    public Action<string, long> OnRangeTruncated { get; init; } = static (_, _) => { };

    /// <summary>The names, in ordinal order.</summary>
    public ImmutableArray<string> Names { get; } = [.. handlers.Select(handler => handler.Key).Order(StringComparer.Ordinal)];

    /// <remarks><paramref name="names"/> must be sorted in ordinal order.</remarks>
    public static bool Contains(ImmutableArray<string> names, string name) => names.BinarySearch(name, StringComparer.Ordinal) >= 0;

    public bool TryFind(string name, [NotNullWhen(true)] out ProcessorHandler? handler) => _handlers.TryGetValue(name, out handler);

    public ProcessorSet WithFailureCallback(Action<string, long, Exception> callback) => new(_handlers, callback);

    public void ReportFailure(string name, long index, Exception cause) => onFailed?.Invoke(name, index, cause);
}
