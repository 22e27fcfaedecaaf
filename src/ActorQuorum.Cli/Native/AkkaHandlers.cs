using System.Diagnostics.CodeAnalysis;
using System.Linq.Expressions;
using T = object;

namespace ActorQuorum.Cli.Native;

/// <summary>
/// Makes the Native AOT compiler generate the delegate types that Akka.NET needs. When a ReceiveActor starts, Akka.NET constructs a
/// delegate type with one parameter per handler, which works under AOT only if that type appears in the code. Nothing calls this class at
/// run time.
/// </summary>
internal static class AkkaHandlers
{
    public static void KeepAll()
    {
        Keep<Func<T, bool>>();
        Keep<Func<T, T, bool>>();
        Keep<Func<T, T, T, bool>>();
        Keep<Func<T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
        Keep<Func<T, T, T, T, T, T, T, T, T, T, T, T, T, T, T, T, bool>>();
    }

    private static void Keep<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicMethods)] THandler>() =>
        Expression.Lambda<THandler>(Expression.Empty()).Compile();
}
