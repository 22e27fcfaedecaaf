using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Handling;
using ActorQuorum.Server.Http;
using ActorQuorum.Server.Metrics;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Routing;

namespace ActorQuorum.Server.Grpc;

/// <summary>
/// Registers a service's methods with Grpc.AspNetCore in place of its default provider, so that every call is measured and passes through
/// the <see cref="CallHandler"/>, which checks access and maps errors.
/// </summary>
internal sealed class ServiceMethods<TService>(TService service, Action<ServiceBinderBase, TService> bind, CallHandler calls)
    : IServiceMethodProvider<TService>
    where TService : class
{
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<TService> context) => bind(new Binder(context, calls), service);

    private sealed class Binder(ServiceMethodProviderContext<TService> context, CallHandler calls) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            context.AddUnaryMethod(
                WithMetrics(method, out var metadata), metadata, (_, request, call) => calls.HandleAsync(request, Begin(call), handler!));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            context.AddServerStreamingMethod(
                WithMetrics(method, out var metadata), metadata,
                (_, request, responses, call) => calls.HandleAsync(request, responses, Begin(call), handler!));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            context.AddDuplexStreamingMethod(
                WithMetrics(method, out var metadata), metadata,
                (_, requests, responses, call) =>
                    calls.HandleAsync(new CancellableRequests<TRequest>(requests), responses, Begin(call), handler!));

        private static ClientCall Begin(ServerCallContext grpc) =>
            HttpCall.Of(grpc.GetHttpContext()).Begin(grpc.Method, grpc.Deadline, grpc.CancellationToken);

        private static Method<TRequest, TResponse> WithMetrics<TRequest, TResponse>(
            Method<TRequest, TResponse> method, out object[] metadata)
        {
            var metrics = new MethodMetrics(method);
            metadata = [new HttpMethodMetadata(["POST"]), metrics];
            return MeasuredMethod.Create(method, metrics);
        }
    }
}
