using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Runtime;

namespace ActorQuorum.TestKit.Cluster.UserCode;

/// <summary>The kinds of call that a simulated application makes to the cluster.</summary>
internal enum CallKind
{
    Write,
    Lock,
    Read,

    /// <summary>A read that a node may serve from outdated data.</summary>
    SerializableRead,
    Watch,

    /// <summary>Granting or revoking a lease, which the library usually handles by itself.</summary>
    Lease,

    /// <summary>An HTTP request to another program.</summary>
    Http,

    /// <summary>A delay while the program holds a lock or a lease. It stands for work in another system, such as a fake database.</summary>
    Wait,
}

/// <summary>
/// A location in an application's code that calls the cluster. A fault search (a randomized test) injects faults just before or after the
/// calls at these sites.
/// </summary>
/// <param name="kind">The kind of the call.</param>
/// <param name="description">Describes the first call that was made at this site, with its source line.</param>
/// <param name="isForApplication">Whether the application requested the call, as opposed to a library's own bookkeeping.</param>
internal sealed class CallSite(CallKind kind, string description, bool isForApplication)
{
    public CallKind Kind => kind;

    public bool IsForApplication => isForApplication;

    /// <summary>
    /// Identifies the operation and the application's source line, regardless of that line's caller. Null if the line is unknown.
    /// </summary>
    public string? Line { get; init; }

    /// <summary>
    /// Whether the caller of the line's method is known. After the method's first await, the stack no longer shows its caller.
    /// </summary>
    public bool HasCaller { get; init; }

    public override string ToString() => description;
}

/// <summary>
/// Identifies call sites from the stack trace, so that all runs of one fault search map the same code to the same <see cref="CallSite"/>.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>A site is normally the two innermost application frames, so that each caller of a helper such as <c>SaveAsync</c> is a separate
/// site.</item>
/// <item>In optimized code, inlining and IL offsets change whenever the JIT compiler recompiles a method, which would prevent replaying a
/// seed. Only async methods count there, because they are never inlined, and the first word of the key replaces the offset.</item>
/// <item>A call that a library makes by itself, such as a projection's commit, is identified by that library's async method.</item>
/// </list>
/// </remarks>
internal sealed class CallSiteRegistry
{
    private const int MaxSites = 1000;
    private const int FramesPerSite = 2;
    private const int NoOffset = -1;

    private readonly Dictionary<(string Operation, string KeyWord, Frame Inner, Frame Outer, Type? Library), CallSite> _known = [];

    /// <summary>Returns the site of the call that the current thread is making, or null if no fault should aim at it.</summary>
    /// <param name="kind">The kind of the call.</param>
    /// <param name="operation">The name of the request.</param>
    /// <param name="keyWord">The first word of the key or the lock's name.</param>
    /// <param name="text">A readable description of the call.</param>
    public CallSite? Find(CallKind kind, string operation, string keyWord, string text)
    {
        var stack = ListFrames(withLines: false).ToList();
        var frames = stack.Where(IsApplicationFrame).Select(Identify).OfType<Frame>().Take(FramesPerSite).ToList();

        // Locks, journal appends and updates are always made on the application's behalf, even if the stack shows only a library.
        var isForApplication = frames.Count > 0 || kind is CallKind.Lock or CallKind.Http || operation == nameof(CommandKind.Append)
            || stack.Exists(frame => frame.GetMethod()!.DeclaringType!.DeclaringType == typeof(KeyUpdate));
        if (kind == CallKind.Wait && !isForApplication) return null;
        var library = frames.Count > 0 ? null : stack.Select(frame => frame.GetMethod()!.DeclaringType!).FirstOrDefault(IsLibraryMethod);

        // The frames identify the site only if both have an IL offset. Otherwise, for example when an await has removed the caller from the
        // stack, the first word of the store key is used to tell the callers apart.
        var hasLines = frames is [{ Offset: not NoOffset }, { Offset: not NoOffset }];
        var key = (operation, hasLines ? "" : keyWord, frames.ElementAtOrDefault(0), frames.ElementAtOrDefault(1), library);
        if (_known.TryGetValue(key, out var site) || _known.Count == MaxSites) return site;

        var locations = ListFrames(withLines: true).Where(IsApplicationFrame).Take(FramesPerSite).Select(Describe).ToList();
        var location = locations.Count > 0
            ? $"at {string.Join(", called at ", locations)}"
            : $"by {library?.DeclaringType?.Name ?? "a library"}";
        var line = frames is [{ Offset: not NoOffset } inner, ..] ? $"{operation} {inner}" : null;
        return _known[key] = new(kind, $"{text} {location}", isForApplication) { Line = line, HasCaller = frames.Count > 1 };
    }

    /// <summary>
    /// Lists the stack frames up to the nearest switch of the execution context. Frames beyond it belong to the unrelated code that
    /// completed the awaited task.
    /// </summary>
    private static IEnumerable<StackFrame> ListFrames(bool withLines) => new StackTrace(withLines).GetFrames()
        .Where(frame => frame.GetMethod()?.DeclaringType is not null)
        .TakeWhile(frame => frame.GetMethod()!.DeclaringType != typeof(ExecutionContext));

    /// <summary>
    /// Whether a frame is application code. An async method appears twice in a stack, as its state machine and as the stub that started it,
    /// so the stub is excluded.
    /// </summary>
    private static bool IsApplicationFrame(StackFrame frame) =>
        frame.GetMethod() is { } method && UserAssemblies.IsApplication(method.DeclaringType!)
        && !method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false);

    /// <summary>
    /// Whether a type is the state machine of an async method in a library that builds on the store, such as the journal plugin.
    /// </summary>
    private static bool IsLibraryMethod(Type type) =>
        IsAsyncMethod(type) && type.Assembly != typeof(QuorumStore).Assembly && type.Assembly != typeof(CallSiteRegistry).Assembly;

    private static bool IsAsyncMethod(Type type) => type.IsAssignableTo(typeof(IAsyncStateMachine));

    private static Frame? Identify(StackFrame frame)
    {
        var method = frame.GetMethod()!;
        if (!UserAssemblies.IsOptimized(method.DeclaringType!)) return new(method.Module, method.MetadataToken, frame.GetILOffset());
        return IsAsyncMethod(method.DeclaringType!) ? new(method.Module, method.MetadataToken, NoOffset) : null;
    }

    private static string Describe(StackFrame frame) => frame.GetFileName() is { } file
        ? FormattableString.Invariant($"{Path.GetFileName(file)}:line {frame.GetFileLineNumber()}")
        : $"{frame.GetMethod()!.DeclaringType}.{frame.GetMethod()!.Name}";

    private readonly record struct Frame(Module Module, int Method, int Offset);
}
