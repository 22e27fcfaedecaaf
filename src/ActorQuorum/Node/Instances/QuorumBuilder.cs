using ActorQuorum.Commands;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Processors;
using Microsoft.Extensions.Logging;

namespace ActorQuorum;

/// <summary>Configures the parts of a node that are defined in code, such as processors.</summary>
public sealed class QuorumBuilder
{
    private readonly Dictionary<string, ProcessorHandler> _processors = new(StringComparer.Ordinal);

    internal bool StopsHostOnFailure { get; private set; }

    /// <summary>Replaces the clock, the files and the disk threads. Only tests set it.</summary>
    internal (TimeProvider Time, IFileSystem Files, Func<IDiskThread>? StartDisk)? Machine { get; set; }

    /// <summary>Decorates each background thread, given its name. Only tests set it.</summary>
    internal Func<string, IDiskThread, IDiskThread>? DecorateThread { get; set; }

    /// <summary>
    /// Adds a processor, which executes your own commands. Add it on every member before you send commands to it
    /// (docs/dotnet/processors.md).
    /// </summary>
    /// <param name="name">The name: 1 to 64 letters, digits, dots, dashes or underscores.</param>
    /// <param name="handler">The function that executes a command.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is invalid or already in use.</exception>
    /// <exception cref="InvalidOperationException">There are already 256 processors, which is the maximum.</exception>
    public QuorumBuilder AddProcessor(string name, ProcessorHandler handler)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(handler);
        if (ProcessorNames.Validate(name) is { } why) throw new ArgumentException(why, nameof(name));
        if (_processors.ContainsKey(name)) throw new ArgumentException($"The processor '{name}' was already added.", nameof(name));
        if (_processors.Count == ProcessorSet.MaxCount)
        {
            throw new InvalidOperationException(
                $"A node can have at most {ProcessorSet.MaxCount} processors, so '{name}' was not added. "
                + "Handle several kinds of commands in one processor.");
        }

        _processors.Add(name, handler);
        return this;
    }

    /// <summary>Stops the application's generic host when the node stops itself after an error. By default, the host continues.</summary>
    /// <remarks>
    /// In both cases, a failure sets <see cref="Environment.ExitCode"/> to 1, unless the application has set another code.
    /// </remarks>
    /// <returns>This builder.</returns>
    public QuorumBuilder StopHostWhenNodeFails()
    {
        StopsHostOnFailure = true;
        return this;
    }

    internal IReadOnlyDictionary<string, ProcessorHandler> Processors => _processors;

    internal ProcessorSet ToProcessors(string node, ILogger logger, Action<string, Exception>? onFailed = null) => new(
        _processors, (name, index, cause) =>
        {
            logger.LogWarning(
                cause, "{Node}: processor {Processor} failed at entry {Index}, and its changes were discarded", node, name, index);
            onFailed?.Invoke(name, cause);
        })
    {
        OnRangeTruncated = (name, index) => logger.LogWarning(
            "{Node}: processor {Processor} received only the first {Limit} keys of a range at entry {Index}, which was logged below "
            + "feature level 11. Check what the command wrote, and run this release on every member to get complete ranges",
            node, name, ProcessorTransaction.LegacyRangeLimit, index),
    };
}
